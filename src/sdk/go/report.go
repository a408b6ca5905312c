package confman

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"
)

const (
	// A node keeps this many of the keys that need a restart.
	restartKeysMax = 20
	// A node may hold the first poll, so that the process can start as a canary.
	firstWait = 2 * time.Second
	// A node keeps this much of a rejection.
	errorCharsMax = 512
	// A node holds a poll for pollWait, and counts as frozen after pollTimeout.
	pollWait    = 5 * time.Second
	pollTimeout = 7 * time.Second
)

// report is the body of a poll.
type report struct {
	Name         string            `json:"name"`
	Process      string            `json:"process"`
	Sequence     uint64            `json:"sequence"`
	Labels       map[string]string `json:"labels,omitempty"`
	Seen         string            `json:"seen,omitempty"`
	Applied      *applied          `json:"applied,omitempty"`
	Rejected     *rejection        `json:"rejected,omitempty"`
	Outcomes     *Outcomes         `json:"outcomes,omitempty"`
	NeedsRestart []string          `json:"needsRestart,omitempty"`
	Leaving      bool              `json:"leaving,omitempty"`
	Crashed      bool              `json:"crashed,omitempty"`
}

type applied struct {
	Tag      string `json:"tag"`
	Rollout  string `json:"rollout,omitempty"`
	Revision string `json:"revision"`
	ForMs    int64  `json:"forMs"`
}

type rejection struct {
	Tag     string `json:"tag"`
	Rollout string `json:"rollout,omitempty"`
	Key     string `json:"key,omitempty"`
	Error   string `json:"error"`
}

func shorten(text string) string { return fmt.Sprintf("%.*s", errorCharsMax, text) }

// subject is a view as its follower and its reporter see it, without the type of its value.
type subject interface {
	receive(*update) (published *update, warning error)
	standing() *standing
	outcomes() Outcomes
}

// reporter makes the polls of one view. It is safe for concurrent use.
type reporter struct {
	view      subject
	selection selection
	name      string
	process   string
	labels    map[string]string

	sequence atomic.Uint64
}

func newReporter(view subject, o *options) (*reporter, error) {
	name, err := o.instanceName()
	if err != nil {
		return nil, err
	}
	labels, err := o.instanceLabels()
	if err != nil {
		return nil, err
	}
	process := fmt.Sprintf("%016x", rand.Uint64())
	return &reporter{view: view, selection: o.selection, name: name, process: process, labels: labels}, nil
}

// read gets all entries at once.
func (r *reporter) read(ctx context.Context, l *link, query url.Values) (*update, error) {
	// The node then keeps the digests for the next delta.
	query.Set("delta", "true")
	response, err := r.send(ctx, l, query, r.next())
	if err != nil {
		return nil, err
	}
	return r.selection.polled(response, nil)
}

// readFirst is like read, and lets the node hold the poll for a time.
func (r *reporter) readFirst(wait time.Duration) readFunc {
	return func(ctx context.Context, l *link, query url.Values) (*update, error) {
		query.Set("wait", fmt.Sprintf("%dms", wait.Milliseconds()))
		return r.read(ctx, l, query)
	}
}

// wait waits for a change. It returns nil if there is none.
func (r *reporter) wait(ctx context.Context, l *link) (*update, error) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	seen := r.view.standing().seen
	query := url.Values{"wait": {pollWait.String()}}
	if seen.revision != "" {
		query.Set("minVersion", seen.revision)
	}
	if seen.problem == nil {
		query.Set("delta", "true")
	}
	report := r.next()
	report.Seen = seen.tag
	response, err := r.send(ctx, l, query, report)
	switch {
	case err != nil:
		return nil, err
	case response.header.Get("X-Confman-Stale-Ms") != "":
		return nil, errorf(ErrUnavailable, "%s: its data is stale", l.address)
	case response.status == http.StatusNoContent:
		return nil, nil
	default:
		return r.selection.polled(response, seen.entries)
	}
}

// last returns the request that reports the end of the process.
func (r *reporter) last(end ending) requestFunc {
	return func(ctx context.Context, l *link) (*update, error) {
		report := r.next()
		report.Seen = r.view.standing().seen.tag
		report.Leaving = end == endingClean
		report.Crashed = end == endingCrash
		response, err := r.send(ctx, l, nil, report)
		if err != nil {
			return nil, err
		}
		if response.status != http.StatusNoContent {
			return nil, response.failure()
		}
		return &update{source: SourceCluster}, nil
	}
}

func (r *reporter) next() report {
	next := report{Name: r.name, Process: r.process, Labels: r.labels, Sequence: r.sequence.Add(1)}
	standing := r.view.standing()
	// Entries from the cache have no tag.
	if u := standing.applied; u != nil && u.tag != "" {
		next.NeedsRestart = standing.needsRestart[:min(len(standing.needsRestart), restartKeysMax)]
		next.Applied = &applied{Tag: u.tag, Rollout: u.rollout, Revision: u.revision}
		if standing.complaint == "" {
			next.Applied.ForMs = time.Since(standing.appliedSince).Milliseconds()
		}
	}
	if rejected := cmp.Or(standing.rejectedPublished, standing.rejectedOverlay); rejected != nil && rejected.Tag != "" {
		next.Rejected = rejected
	}
	if outcomes := r.view.outcomes(); outcomes != (Outcomes{}) {
		next.Outcomes = &outcomes
	}
	return next
}

func (r *reporter) send(ctx context.Context, l *link, query url.Values, report report) (*response, error) {
	body, err := json.Marshal(report)
	if err != nil {
		return nil, errorf(ErrInvalid, "cannot encode the report: %w", err)
	}
	return l.request(ctx, http.MethodPost, r.selection.path("instances", query), body)
}
