package confman

import (
	"bytes"
	"encoding/json"
	"io"
	"slices"
	"strings"
)

// readFile reads CONFMAN_FILE: the lines of "confman export", or one JSON object.
func readFile(path string, o *options) (*update, error) {
	text, err := readText(path)
	if err != nil {
		return nil, err
	}
	namespace := o.selection.Namespace
	entries := exportedEntries(text)
	if entries != nil {
		byNamespace := map[string][]entry{}
		for _, e := range entries {
			byNamespace[e.Namespace] = append(byNamespace[e.Namespace], e)
		}
		if entries = byNamespace[namespace]; entries == nil {
			others := strings.Join(sortedKeys(byNamespace), ", ")
			return nil, errorf(ErrNotFound, "namespace not found: %s: %s has only %s", namespace, path, others)
		}
	} else {
		var document map[string]json.RawMessage
		if json.Unmarshal(text, &document) != nil || document == nil {
			return nil, errorf(ErrInvalid, "cannot read CONFMAN_FILE %s: expected the JSON of "+
				"`confman render --namespace %s --format json --nested --out FILE` or `confman export`", path, namespace)
		}
		entries = documentEntries(document, o.flat)
	}
	isSelected := func(e entry) bool { return strings.HasPrefix(e.Key, o.selection.Prefix) }
	return &update{source: SourceFile, entries: filter(entries, isSelected)}, nil
}

// exportedEntries returns nil unless the text consists of entries.
func exportedEntries(text []byte) []entry {
	var entries []entry
	parser := json.NewDecoder(bytes.NewReader(text))
	for {
		var e entry
		err := parser.Decode(&e)
		if err == io.EOF {
			return entries
		}
		if err != nil || e.Namespace == "" || e.Key == "" || e.Type == "" {
			return nil
		}
		// An empty value is valid, and an absent one is not.
		var members struct{ Value *string }
		if json.Unmarshal(e.raw, &members) != nil || members.Value == nil {
			return nil
		}
		entries = append(entries, e)
	}
}

// documentEntries takes the outermost names as keys, so dots divide them.
func documentEntries(document map[string]json.RawMessage, flat bool) []entry {
	var entries []entry
	for _, key := range sortedKeys(document) {
		entries = appendLeaves(entries, entry{Key: key}.names(flat), document[key], flat)
	}
	return entries
}

func appendLeaves(entries []entry, names []string, value json.RawMessage, flat bool) []entry {
	var members map[string]json.RawMessage
	if flat || json.Unmarshal(value, &members) != nil || len(members) == 0 {
		return append(entries, entry{Key: strings.Join(names, "."), Value: string(value), Type: "json", place: names})
	}
	for _, name := range sortedKeys(members) {
		entries = appendLeaves(entries, append(slices.Clip(names), name), members[name], flat)
	}
	return entries
}
