package confman

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"time"
)

const (
	// If a node has not responded after hedgeDelay, the next one is asked too.
	hedgeDelay = 750 * time.Millisecond
	// electionWait is how long a node may wait for a majority.
	electionWait = 2500 * time.Millisecond

	backoffMin = 200 * time.Millisecond
	backoffMax = 5 * time.Second
)

// requestFunc asks one node.
type requestFunc func(context.Context, *link) (*update, error)

// search asks more and more nodes, until a current one responds.
type search struct {
	addresses   []string
	credentials *credentials
	request     requestFunc
	timeout     time.Duration
	insist      bool // Whether it goes on after each node has failed once.
	backoff     backoff
}

// attempt is the result of one request.
type attempt struct {
	link   *link
	update *update
	err    error
}

func (a attempt) isCurrent() bool { return a.err == nil && a.update.source != SourceStaleNode }
func (a attempt) isOutage() bool  { return errors.Is(a.err, ErrUnavailable) }

// run returns the update of a current node with its open link, or else the
// newest stale update without a link. It leaves no goroutine behind.
func (s search) run(ctx context.Context) (*update, *link, error) {
	var workers sync.WaitGroup
	defer workers.Wait()
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()

	attempts := make(chan attempt)
	untried := s.addresses
	var hedge, lastCall <-chan time.Time
	askNext := func() {
		if len(untried) == 0 {
			return
		}
		address := untried[0]
		untried = untried[1:]
		hedge = time.After(min(hedgeDelay, s.timeout/time.Duration(2*len(s.addresses))))
		workers.Go(func() {
			s.ask(ctx, address, attempts)
		})
	}

	results := map[string]attempt{}
collect:
	for s.insist || len(results) < len(s.addresses) {
		askNext()
		select {
		case result := <-attempts:
			if result.isCurrent() {
				return result.update, result.link, nil
			}
			results[result.link.address] = result
			if !result.isOutage() && lastCall == nil {
				// After stale data or a refusal, another node may still know better.
				s.insist = false
				lastCall = time.After(electionWait)
			}
		case <-hedge:
		case <-lastCall:
			break collect
		case <-ctx.Done():
			break collect
		}
	}
	stale, err := s.best(results)
	return stale, nil, err
}

// ask repeats the request at one node while that is unavailable.
func (s search) ask(ctx context.Context, address string, attempts chan<- attempt) {
	backoff := s.backoff
	for ctx.Err() == nil {
		result := attempt{link: newLink(address, s.credentials)}
		result.update, result.err = s.request(ctx, result.link)
		select {
		case attempts <- result:
			if result.isCurrent() {
				return // The receiver owns the link.
			}
		case <-ctx.Done():
		}
		result.link.close()
		if !result.isOutage() {
			return
		}
		sleep(ctx, min(result.link.retryAfter, backoffMax)+backoff.next())
	}
}

// best returns the outcome of a search that has found no current node.
func (s search) best(results map[string]attempt) (*update, error) {
	var newest *update
	var reasons []string
	for _, address := range s.addresses {
		switch result, ok := results[address]; {
		case !ok:
			reasons = append(reasons, address+": no response")
		case result.isOutage():
			reasons = append(reasons, result.err.Error())
		case result.err != nil:
			return nil, result.err
		case newest == nil || result.update.isNewerThan(newest):
			newest = result.update
		}
	}
	if newest == nil {
		return nil, errorf(ErrUnavailable, "the cluster is unavailable: %s", strings.Join(reasons, "; "))
	}
	return newest, nil
}

// backoff yields random pauses whose limit doubles.
type backoff struct{ limit time.Duration }

func (b *backoff) next() time.Duration {
	b.limit = min(max(2*b.limit, backoffMin), backoffMax)
	return between(b.limit/4, b.limit)
}

func between(low, high time.Duration) time.Duration { return low + rand.N(high-low) }

func sleep(ctx context.Context, pause time.Duration) {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
