package confman

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"time"
)

// With a usable cache, the nodes get only a share of the timeout.
// Load waits longer, because nothing corrects its value later.
const (
	liveShare = 0.2
	loadShare = 0.5
)

// readFunc reads all entries from one node, as a poll or as a list.
type readFunc func(context.Context, *link, url.Values) (*update, error)

// reader gets the first entries for Live and Load.
type reader struct {
	addresses   []string // In random order. The first one is the home node.
	credentials *credentials
	timeout     time.Duration
	cache       *cache
	warn        func(error)
}

func newReader(o *options) (*reader, error) {
	if err := o.selection.check(); err != nil {
		return nil, err
	}
	timeout, err := o.startTimeout()
	if err != nil {
		return nil, err
	}
	cluster, err := findCluster(o)
	if err != nil {
		return nil, err
	}
	credentials, err := newCredentials(o, cluster)
	if err != nil {
		return nil, err
	}
	addresses := slices.Clone(cluster.addresses)
	rand.Shuffle(len(addresses), func(i, j int) {
		addresses[i], addresses[j] = addresses[j], addresses[i]
	})
	return &reader{addresses, credentials, timeout, newCache(o, cluster.addresses), o.warn}, nil
}

// first returns the entries of a current node with its link, or else the newer
// of a stale node's and the cache's.
func (r *reader) first(ctx context.Context, read readFunc, share float64) (*update, *link, error) {
	timeout := r.timeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline))
	}
	cached, cacheErr := r.cache.read()
	if cached != nil {
		timeout = time.Duration(share * float64(timeout))
	}
	found, link, err := search{
		addresses:   r.addresses,
		credentials: r.credentials,
		request:     currentOrStale(read, timeout),
		timeout:     timeout,
		insist:      cached == nil,
	}.run(ctx)

	switch {
	case link != nil:
		return found, link, nil
	case errors.Is(ctx.Err(), context.Canceled):
		return nil, nil, errorf(ErrUnavailable, "the start was interrupted: %w", ctx.Err())
	case err == nil:
		return r.newer(found, cached), nil, nil
	case !errors.Is(err, ErrUnavailable):
		return nil, nil, err
	case cached != nil:
		return r.fromCache(cached, err.Error()), nil, nil
	}
	if cacheErr != nil {
		err = errorf(ErrUnavailable, "%v; the cache cannot be used: %v", err, cacheErr)
	}
	if ctx.Err() != nil {
		err = errorf(ErrUnavailable, "%w: %v", ctx.Err(), err)
	}
	return nil, nil, err
}

func (r *reader) newer(stale, cached *update) *update {
	// A cache of version 0.3.0 has no revision.
	if cached != nil && (cached.revision == "" || cached.isNewerThan(stale)) {
		return r.fromCache(cached, "no current node responds")
	}
	r.warn(errorf(ErrUnavailable, "no current node responds: starting with data that may be stale"))
	return stale
}

func (r *reader) fromCache(cached *update, reason string) *update {
	age := max(0, time.Since(cached.cachedAt).Round(time.Second))
	r.warn(errorf(ErrUnavailable, "starting from the cache, which is %v old: %s", age, reason))
	return cached
}

// current reads only what a majority confirms.
func current(read readFunc, timeout time.Duration) requestFunc {
	wait := fmt.Sprintf("%dms", max(1, min(electionWait, timeout/3).Milliseconds()))
	return func(ctx context.Context, l *link) (*update, error) {
		return read(ctx, l, url.Values{"consistency": {"linearizable"}, "timeout": {wait}})
	}
}

// currentOrStale also takes the entries of a node without a majority.
func currentOrStale(read readFunc, timeout time.Duration) requestFunc {
	readCurrent := current(read, timeout)
	return func(ctx context.Context, l *link) (*update, error) {
		u, err := readCurrent(ctx, l)
		if l.status != http.StatusServiceUnavailable {
			return u, err
		}
		if u, err = read(ctx, l, url.Values{}); err != nil {
			return nil, err
		}
		// A stale node may have missed the abort of a rollout.
		u = u.withoutOverlay()
		if u == nil || errors.Is(u.problem, ErrNotFound) {
			return nil, errorf(ErrUnavailable, "%s: it is stale, and lacks the entries", l.address)
		}
		u.source = SourceStaleNode
		return u, nil
	}
}
