package confman

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"
)

// joinedLabel lists the dots of a key that do not divide it, counted from 1.
const joinedLabel = "nested.joined"

type entry struct {
	Namespace string
	Key       string
	Value     string
	Type      string
	Secret    bool
	From      string // The ancestor that has the entry, if it is inherited.
	Labels    map[string]string

	raw   json.RawMessage // All members, for the cache.
	place []string        // The names of an entry that was made from a document.
}

func (e *entry) UnmarshalJSON(data []byte) error {
	type plain entry
	e.raw = slices.Clone(data)
	return json.Unmarshal(data, (*plain)(e))
}

func (e entry) MarshalJSON() ([]byte, error) { return e.raw, nil }

func (e entry) isSecret() bool { return e.Secret }

// names divides the key at its dots, unless the view is flat.
func (e entry) names(flat bool) []string {
	if flat {
		return []string{e.Key}
	}
	if e.place != nil {
		return e.place
	}
	label, hasLabel := e.Labels[joinedLabel]
	joined := numbers(splitList(label))
	var names []string
	var start int
	var dots uint64
	for at, char := range e.Key {
		if char != '.' {
			continue
		}
		dots++
		divides := start < at && at+1 < len(e.Key) && !inBrackets(e.Key, at)
		if hasLabel {
			divides = !slices.Contains(joined, dots)
		}
		if divides {
			names = append(names, e.Key[start:at])
			start = at + 1
		}
	}
	return append(names, e.Key[start:])
}

func inBrackets(key string, at int) bool {
	before, after := key[:at], key[at:]
	return strings.LastIndex(before, "[") > strings.LastIndex(before, "]") && strings.Contains(after, "]")
}

// numbers returns those of the texts that are numbers.
func numbers(texts []string) []uint64 {
	var found []uint64
	for _, text := range texts {
		if number, err := strconv.ParseUint(strings.TrimPrefix(text, "+"), 10, 64); err == nil {
			found = append(found, number)
		}
	}
	return found
}

// update has all entries at one revision, or a problem that only a change can end.
// It does not change once a view has it.
type update struct {
	source    Source
	revision  string
	tag       string
	entries   []entry
	ancestors []string // The strongest comes first.
	problem   error
	cachedAt  time.Time // Only for SourceCache.

	rollout   string  // Set if the entries have an overlay.
	published *update // The same without the overlay, if that is complete.
}

// withoutOverlay returns nil if the published entries are unknown.
func (u *update) withoutOverlay() *update {
	if u.rollout == "" {
		return u
	}
	return u.published
}

// identity stays the same during a rollout, even if other entries change.
func (u *update) identity() string { return cmp.Or(u.rollout, u.tag) }

func (u *update) isNewerThan(other *update) bool {
	own := numbers(strings.Split(u.revision, ":"))
	others := numbers(strings.Split(other.revision, ":"))
	return slices.Compare(own, others) > 0
}

func patch(entries, changed []entry, removed []string) []entry {
	byKey := entriesByKey(slices.Concat(entries, changed))
	for _, key := range removed {
		delete(byKey, key)
	}
	patched := make([]entry, 0, len(byKey))
	for _, key := range sortedKeys(byKey) {
		patched = append(patched, byKey[key])
	}
	return patched
}

func changedKeys(before, after []entry) []string {
	changed := entriesByKey(before)
	for _, e := range after {
		if old, ok := changed[e.Key]; ok && old.Value == e.Value && old.Type == e.Type {
			delete(changed, e.Key)
		} else {
			changed[e.Key] = e
		}
	}
	return sortedKeys(changed)
}

func entriesByKey(entries []entry) map[string]entry {
	byKey := make(map[string]entry, len(entries))
	for _, e := range entries {
		byKey[e.Key] = e
	}
	return byKey
}

func sortedKeys[V any](m map[string]V) []string {
	keys := make([]string, 0, len(m))
	for key := range m {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}

func filter[E any](all []E, keep func(E) bool) []E {
	var kept []E
	for _, element := range all {
		if keep(element) {
			kept = append(kept, element)
		}
	}
	return kept
}
