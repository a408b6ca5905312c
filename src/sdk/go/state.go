package confman

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// standing is what a view says about itself, to the cluster and to the application.
type standing struct {
	seen         *update // The last update.
	applied      *update // The update of the value in use.
	appliedSince time.Time
	complaint    string // Why the application rejects the value in use.
	err          error  // Why the last update is rejected.
	needsRestart []string

	rejectedPublished *rejection
	rejectedOverlay   *rejection // It is repeated after the abort, so that people can see it.

	hasSeenSecrets bool
}

// state decides which values a process runs. It does no I/O.
type state[T any] struct {
	standing
	schema      *schema
	flat        bool
	restartKeys restartKeys
	held        *decoded[T] // The value in use.
	usable      *decoded[T] // The last published value that has fitted.

	warnedOf map[string]bool
}

// takeWarnings returns those of the value in use that are new.
func (s *state[T]) takeWarnings() []*Error {
	if s.held == nil {
		return nil
	}
	var news []*Error
	all := map[string]bool{}
	for _, warning := range s.held.warnings {
		if !s.warnedOf[warning.message] && !all[warning.message] {
			news = append(news, warning)
		}
		all[warning.message] = true
	}
	s.warnedOf = all
	return news
}

func (s *state[T]) receive(u *update, now time.Time) {
	isRejected := s.rejectedOverlay != nil && s.rejectedOverlay.Rollout == u.rollout
	s.seen = u
	s.rejectedPublished = nil
	if !isRejected {
		s.err = nil
	}
	// A canary needs the published value too, to heal itself without the cluster.
	if published := u.withoutOverlay(); published != nil {
		s.usable = cmp.Or(s.fit(published), s.usable)
	}
	next := s.usable
	if u.rollout != "" && !isRejected {
		next = cmp.Or(s.fit(u), s.usable)
	}
	s.hold(next, now)
	s.applyComplaint(now)
}

// complain rejects the value in use for the application.
func (s *state[T]) complain(reason string, now time.Time) {
	entries := s.held.update.entries
	if s.usable != nil {
		entries = slices.Concat(entries, s.usable.update.entries)
	}
	s.complaint = maskSecrets(cmp.Or(reason, "no reason given"), entries)
	s.applyComplaint(now)
}

func (s *state[T]) applyComplaint(now time.Time) {
	// The rejection of newer entries must not give way to that of older ones.
	if s.complaint != "" && s.applied == s.seen {
		s.reject(errorf(ErrMisfit, "the application rejects the values: %s", s.complaint), s.complaint)
		s.hold(s.usable, now)
	}
}

// fit returns nil if the entries cannot be used.
func (s *state[T]) fit(u *update) *decoded[T] {
	s.hasSeenSecrets = s.hasSeenSecrets || slices.ContainsFunc(u.entries, entry.isSecret)
	fresh, err := decode[T](s.schema, u, s.flat)
	switch {
	case u.problem != nil:
		s.reject(err, err.Error())
	case err != nil && u == s.seen:
		// A validator can quote a draft, which not every reader of the namespace may see.
		s.reject(err, "invalid value")
	}
	// Callbacks and Reject recognise a value by its pointer.
	for _, known := range []*decoded[T]{s.usable, s.held} {
		if fresh != nil && known != nil && known.digest == fresh.digest {
			fresh.value = known.value
		}
	}
	return fresh
}

func (s *state[T]) hold(next *decoded[T], now time.Time) {
	if next == nil {
		return
	}
	if s.held == nil || s.applied.identity() != next.update.identity() || len(s.needsRestart) > 0 {
		s.appliedSince = now
	}
	s.needsRestart = s.restartKeys.changed(next.update.entries)
	if s.held == nil || s.held.value != next.value {
		s.complaint = ""
	}
	s.held = next
	s.applied = next.update
}

// reject rejects the last update. The cluster gets only the key and publicText.
func (s *state[T]) reject(cause error, publicText string) {
	var changed []string
	if s.usable != nil && s.seen.problem == nil {
		changed = changedKeys(s.usable.update.entries, s.seen.entries)
	}
	err := *details(cause)
	err.Key = keyAtFault(&err, changed)
	keys := shorten(cmp.Or(err.Key, strings.Join(changed, ", ")))
	rejected := &rejection{Tag: s.seen.tag, Rollout: s.seen.rollout, Key: err.Key, Error: shorten(publicText)}
	if s.seen.rollout != "" {
		s.rejectedOverlay = rejected
		const format = "this canary rejects %s of rollout %s: %s"
		err.message = fmt.Sprintf(format, cmp.Or(keys, "the values"), s.seen.rollout, err.message)
	} else {
		s.rejectedPublished = rejected
		if len(changed) > 0 && !strings.Contains(err.message, keys) {
			err.message = fmt.Sprintf("after a change of %s, %s", keys, err.message)
		}
	}
	s.err = &err
}

// keyAtFault narrows an error down to one of the changed keys, if it can.
func keyAtFault(err *Error, changed []string) string {
	candidates := changed
	if err.Key != "" {
		// The decoder cannot know how a deleted key was spelled, or which of two spellings is new.
		candidates = filter(changed, func(key string) bool { return fold(key) == fold(err.Key) })
	} else if len(changed) > 1 {
		candidates = filter(err.suspects, func(key string) bool {
			_, found := slices.BinarySearch(changed, key)
			return found
		})
	}
	if len(candidates) == 1 {
		return candidates[0]
	}
	return err.Key
}

// maskSecrets also finds the strings within a JSON secret, and secrets that %q has escaped.
func maskSecrets(text string, entries []entry) string {
	var secrets []string
	for _, e := range filter(entries, entry.isSecret) {
		value, _ := parseJSON(e.Value)
		for _, secret := range appendTexts([]string{e.Value}, value) {
			if secret = strings.TrimSpace(secret); secret != "" {
				quoted := strconv.Quote(secret)
				secrets = append(secrets, secret, quoted[1:len(quoted)-1])
			}
		}
	}
	slices.SortFunc(secrets, func(a, b string) int { return len(b) - len(a) })
	var pairs []string
	for _, secret := range secrets {
		pairs = append(pairs, secret, "(secret)")
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

func appendTexts(texts []string, value any) []string {
	switch value := value.(type) {
	case string, json.Number:
		texts = append(texts, fmt.Sprint(value))
	case []any:
		for _, item := range value {
			texts = appendTexts(texts, item)
		}
	case map[string]any:
		for _, member := range value {
			texts = appendTexts(texts, member)
		}
	}
	return texts
}
