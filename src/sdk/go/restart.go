package confman

import (
	"regexp"
	"slices"
	"strings"
)

// restartKeys are the keys that an application reads only at its start.
type restartKeys struct {
	patterns    []string
	expressions []*regexp.Regexp
	first       map[string]string // What the application has started with.
}

func newRestartKeys(patterns []string) restartKeys {
	r := restartKeys{patterns: patterns}
	for _, pattern := range patterns {
		expression := strings.ReplaceAll(regexp.QuoteMeta(strings.ToValidUTF8(pattern, "")), `\*`, ".*")
		r.expressions = append(r.expressions, regexp.MustCompile(`(?s)^`+expression+`([.\[].*)?$`))
	}
	return r
}

// changed returns the keys that have other values than in the first call.
func (r *restartKeys) changed(entries []entry) []string {
	now := map[string]string{}
	for _, e := range filter(entries, r.covers) {
		now[e.Key] = e.Type + ":" + e.Value
	}
	if r.first == nil {
		r.first = now
	}
	keys := slices.Concat(sortedKeys(r.first), sortedKeys(now))
	keys = filter(keys, func(key string) bool { return r.first[key] != now[key] })
	slices.Sort(keys)
	return slices.Compact(keys)
}

// covers reports whether a pattern names the entry, a key above it, or a member of its document.
func (r *restartKeys) covers(e entry) bool {
	isMember := func(pattern string) bool {
		return strings.HasPrefix(pattern, e.Key+".") || strings.HasPrefix(pattern, e.Key+"[")
	}
	if (e.Type == "json" || e.Type == "yaml") && slices.ContainsFunc(r.patterns, isMember) {
		return true
	}
	return slices.ContainsFunc(r.expressions, func(it *regexp.Regexp) bool { return it.MatchString(e.Key) })
}
