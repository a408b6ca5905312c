package confman

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"strings"
)

const (
	problemBase = "https://confman/errors/"
	// The format level of version 0.6.0. A cluster below it ignores or refuses parts of a report.
	levelMin = 6
	tooOld   = "the node is too old: upgrade the cluster to 0.6.0 or newer, and finish the upgrade"
)

// selection says which entries are read. The cache stores it in this form.
type selection struct {
	Namespace string `json:"namespace"`
	Prefix    string `json:"prefix"`
	Own       bool   `json:"own"`
	Resolve   bool   `json:"resolve"`
}

// page is the response to a poll or a list.
type page struct {
	Revision  string
	Items     []entry
	Ancestors []string
	Withheld  []string
	Error     string

	Tag          string
	Removed      []string // Not nil if Items is a delta.
	Rollout      string
	Published    []entry
	Added        []string
	PublishedTag string

	Pagination struct {
		HasMore    bool
		NextCursor string
	}
}

// problem is the body of an error response.
type problem struct {
	Type   string
	Detail string
	Tag    string
	Keys   []string
}

// check refuses the namespaces that would lead to another route.
func (s selection) check() error {
	for name := range strings.SplitSeq(s.Namespace, "/") {
		switch name {
		case "", "-", ".", "..":
			return errorf(ErrInvalid, "invalid namespace %q: expected one like shop/prod", s.Namespace)
		}
	}
	return nil
}

func (s selection) path(route string, more url.Values) string {
	query := url.Values{"prefix": {s.Prefix}, "required": {"true"}}
	if !s.Own {
		query.Set("effective", "true")
	}
	if s.Resolve {
		query.Set("resolve", "true")
	}
	maps.Copy(query, more)
	location := url.URL{
		Path:     "/api/v1/" + route + "/" + s.Namespace + "/-",
		RawQuery: strings.ReplaceAll(query.Encode(), "+", "%20"),
	}
	return location.String()
}

// polled interprets the response to a poll. A delta applies to the entries in base.
func (s selection) polled(r *response, base []entry) (*update, error) {
	if r.status != http.StatusOK {
		// Without a tag, a 404 means that the node lacks the route.
		if r.problem().Tag == "" {
			return nil, r.failure()
		}
		return s.unreadable(r)
	}
	page, err := r.page()
	if err != nil {
		return nil, err
	}
	if headerNumber(r.header, "X-Confman-Report-Level") < levelMin {
		return nil, errorf(ErrUnsupported, "%s: %s", r.address, tooOld)
	}
	u := page.update()
	if page.Removed != nil {
		u.entries = patch(base, page.Items, page.Removed)
	}
	if page.PublishedTag != "" {
		u.published = &update{
			source:    SourceCluster,
			revision:  page.Revision,
			tag:       page.PublishedTag,
			entries:   patch(u.entries, page.Published, page.Added),
			ancestors: page.Ancestors,
		}
	}
	return u, nil
}

// list reads the published entries, and reports nothing.
// All pages have the revision of the first one.
func (s selection) list(ctx context.Context, l *link, query url.Values) (*update, error) {
	var entries []entry
	for {
		query.Set("limit", "1000")
		r, err := l.request(ctx, http.MethodGet, s.path("config", query), nil)
		if err != nil {
			return nil, err
		}
		if r.status != http.StatusOK {
			return s.unreadable(r)
		}
		page, err := r.page()
		if err != nil {
			return nil, err
		}
		if len(page.Withheld) > 0 {
			return page.update(), s.checkMasterKey(ctx, l, page.Withheld[0])
		}
		entries = append(entries, page.Items...)
		if !page.Pagination.HasMore {
			page.Items = entries
			return page.update(), nil
		}
		query = url.Values{"cursor": {page.Pagination.NextCursor}}
	}
}

// checkMasterKey fails if the node cannot decrypt a secret.
// A list does not say why it withholds one, but a file does.
func (s selection) checkMasterKey(ctx context.Context, l *link, key string) error {
	query := url.Values{"format": {"json"}, "prefix": {key}}
	r, err := l.request(ctx, http.MethodGet, s.path("config", query), nil)
	if err == nil && r.status == http.StatusServiceUnavailable {
		return r.failure()
	}
	return err
}

// unreadable returns an update if the entries are at fault, and an error if the request or the node is.
func (s selection) unreadable(r *response) (*update, error) {
	problem := r.problem()
	var cause *Error
	switch {
	case problem.Type != "" && r.status == http.StatusNotFound:
		cause = errorf(ErrNotFound, "namespace not found: %s", s.Namespace)
	case problem.Type != "" && r.status == http.StatusUnprocessableEntity:
		cause = errorf(ErrIncomplete, "%s", problem.Detail)
	default:
		return nil, r.failure()
	}
	if len(problem.Keys) > 0 {
		cause.Key = problem.Keys[0]
	}
	revision := r.header.Get("X-Confman-Version")
	return &update{source: SourceCluster, revision: revision, tag: problem.Tag, problem: cause}, nil
}

func (p *page) update() *update {
	u := &update{
		source:    SourceCluster,
		revision:  p.Revision,
		tag:       p.Tag,
		entries:   p.Items,
		ancestors: p.Ancestors,
		rollout:   p.Rollout,
	}
	if len(p.Withheld) > 0 {
		key := p.Withheld[0]
		reason := cmp.Or(p.Error, "the secret "+key+" is withheld: the API key needs the right to read it")
		u.problem = errorf(ErrIncomplete, "%s", reason).withKey(key)
	}
	return u
}

func (r *response) page() (*page, error) {
	var p page
	if json.Unmarshal(r.body, &p) != nil || p.Revision == "" || p.Items == nil {
		return nil, errorf(ErrUnavailable, "%s: the response is incomplete, or not from a Confman node", r.address)
	}
	return &p, nil
}

// problem returns the zero value unless a node has sent one.
func (r *response) problem() problem {
	var p problem
	if json.Unmarshal(r.body, &p) != nil || !strings.HasPrefix(p.Type, problemBase) {
		return problem{}
	}
	return p
}

// failure explains an unexpected status.
func (r *response) failure() error {
	problem := r.problem()
	name, isFromNode := strings.CutPrefix(problem.Type, problemBase)
	if !isFromNode {
		kind := ErrUnavailable
		if r.status == http.StatusUnauthorized || r.status == http.StatusForbidden {
			kind = ErrRefused
		}
		return errorf(kind, "%s: status %d, not from a Confman node", r.address, r.status)
	}
	if r.status == http.StatusNotFound || name == "upgrade-in-progress" {
		return errorf(ErrUnsupported, "%s: %s", r.address, tooOld)
	}
	return errorf(kindOfStatus(r.status), "%s: %d %s: %s", r.address, r.status, name, problem.Detail)
}

func kindOfStatus(status int) Kind {
	switch status {
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusGone, http.StatusTooManyRequests:
		return ErrUnavailable
	case http.StatusRequestEntityTooLarge:
		return ErrUnsupported
	}
	if status >= http.StatusInternalServerError {
		return ErrUnavailable
	}
	return ErrRefused
}
