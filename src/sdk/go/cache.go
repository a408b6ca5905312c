package confman

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// cache is the file of "confman run --cache". Without a path, it does nothing.
type cache struct {
	path        string
	addresses   []string
	selection   selection
	keepSecrets bool

	writtenTag  string
	lastWarning string
}

type cacheContent struct {
	Addresses  []string  `json:"addresses"`
	Selection  selection `json:"selection"`
	WrittenAt  int64     `json:"writtenAt"`
	Provenance struct {
		Revision string `json:"revision"`
	} `json:"provenance"`
	Entries   []entry  `json:"entries"`
	Ancestors []string `json:"ancestors,omitempty"`
	Withheld  []string `json:"withheld"`
}

func newCache(o *options, addresses []string) *cache {
	return &cache{path: absolute(o.cache), addresses: addresses, selection: o.selection, keepSecrets: o.cacheSecrets}
}

func (c *cache) read() (*update, error) {
	if c.path == "" {
		return nil, nil
	}
	if err := c.checkRegular(); err != nil {
		return nil, err
	}
	data, err := os.ReadFile(c.path)
	if err != nil {
		return nil, err
	}
	var file struct {
		Format  int
		SHA256  string
		Content json.RawMessage
	}
	var content cacheContent
	intact := json.Unmarshal(data, &file) == nil && file.Format == 1 && file.SHA256 == checksum(file.Content)
	isOurs := func(address string) bool { return slices.Contains(c.addresses, address) }
	switch {
	case !intact || json.Unmarshal(file.Content, &content) != nil:
		return nil, errors.New("it is damaged")
	case !slices.ContainsFunc(content.Addresses, isOurs):
		return nil, fmt.Errorf("it is of another cluster: %s", strings.Join(content.Addresses, ", "))
	case content.Selection != c.selection:
		return nil, fmt.Errorf("it is of another selection: %+v", content.Selection)
	case len(content.Withheld) > 0:
		return nil, fmt.Errorf("it lacks the secrets %s", strings.Join(content.Withheld, ", "))
	}
	return &update{
		source:    SourceCache,
		revision:  content.Provenance.Revision,
		entries:   content.Entries,
		ancestors: content.Ancestors,
		cachedAt:  time.UnixMilli(content.WrittenAt),
	}, nil
}

// keep stores published entries that fit. It does not repeat a warning.
func (c *cache) keep(u *update) (warning error) {
	if c.path == "" || u == nil || u.source != SourceCluster {
		return nil
	}
	if u.tag != "" && u.tag == c.writtenTag {
		return nil
	}
	warning = c.write(u)
	if text := fmt.Sprint(warning); text != c.lastWarning {
		c.lastWarning = text
		return warning
	}
	return nil
}

func (c *cache) write(u *update) error {
	content := cacheContent{
		Addresses: c.addresses,
		Selection: c.selection,
		WrittenAt: time.Now().UnixMilli(),
		Entries:   []entry{},
		Ancestors: u.ancestors,
		Withheld:  []string{},
	}
	content.Provenance.Revision = u.revision
	for _, e := range u.entries {
		if e.Secret && !c.keepSecrets {
			content.Withheld = append(content.Withheld, e.Key)
		} else {
			content.Entries = append(content.Entries, e)
		}
	}
	if err := c.replace(content); err != nil {
		// The random name of the temporary file would make each warning a new one.
		if cause := errors.Unwrap(err); cause != nil {
			err = cause
		}
		return errorf(ErrCache, "the cache cannot be written: %s: %w", c.path, err)
	}
	c.writtenTag = u.tag
	if len(content.Withheld) > 0 {
		return errorf(ErrCache,
			"the cache cannot be used in an outage, because it leaves out the secrets %s: use confman.CacheSecrets()",
			strings.Join(content.Withheld, ", "))
	}
	return nil
}

func (c *cache) replace(content cacheContent) error {
	if err := c.checkRegular(); err != nil {
		return err
	}
	text, err := json.Marshal(content)
	if err != nil {
		return err
	}
	folder, name := filepath.Split(c.path)
	file, err := os.CreateTemp(folder, "."+name+".*.tmp") // Its mode is 0600.
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	if _, err := fmt.Fprintf(file, `{"format":1,"sha256":%q,"content":%s}`, checksum(text), text); err != nil {
		return err
	}
	if err := file.Sync(); err != nil {
		return err
	}
	if err := file.Close(); err != nil {
		return err
	}
	return os.Rename(file.Name(), c.path)
}

// checkRegular refuses a pipe, which would block, and a device or link, which must not be replaced.
func (c *cache) checkRegular() error {
	if info, err := os.Lstat(c.path); err == nil && !info.Mode().IsRegular() {
		return errors.New("not a regular file")
	}
	return nil
}

func checksum(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }
