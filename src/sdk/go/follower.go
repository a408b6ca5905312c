package confman

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

const (
	// The changes during updatePause cause only one more update.
	updatePause = 50 * time.Millisecond
	// A process tries its home node again after a time between these two.
	returnMin = 2 * time.Minute
	returnMax = 4 * time.Minute

	lastReportTimeout = time.Second
)

// follower keeps a view up to date. It stays with a node until that fails.
type follower struct {
	view     subject
	reader   *reader
	reporter *reporter

	// After the start, only run uses these.
	link     *link // Nil without a current node.
	returnAt time.Time
	backoff  backoff

	mu        sync.Mutex
	order     []string // The order of the next search. It is replaced, and never changed.
	connected bool
	outage    error
	interrupt context.CancelFunc // Ends the current poll.

	endMu    sync.Mutex // Held during a last report, so that no Close returns before it.
	reported ending
}

// startFollower gives the view its first value.
func startFollower(ctx context.Context, view subject, o *options) (*follower, error) {
	reader, err := newReader(o)
	if err != nil {
		return nil, err
	}
	reporter, err := newReporter(view, o)
	if err != nil {
		return nil, err
	}
	read, share := readFunc(reporter.read), liveShare
	if len(o.restartKeys) > 0 {
		// No update corrects these values, so they are worth a longer wait.
		read, share = reporter.readFirst(min(firstWait, reader.timeout/5)), 1
	}
	first, link, err := reader.first(ctx, read, share)
	if err != nil {
		return nil, err
	}
	f := &follower{view: view, reader: reader, reporter: reporter, order: reader.addresses, interrupt: func() {}}
	f.deliver(first)
	if link != nil {
		f.attach(link)
	}
	if standing := view.standing(); standing.applied == nil {
		f.detach()
		f.reportEnd(ctx, endingCrash)
		return nil, standing.err
	}
	return f, nil
}

func (f *follower) run(ctx context.Context) {
	defer f.detach()
	pause := updatePause
	for {
		sleep(ctx, pause)
		if ctx.Err() != nil {
			return
		}
		pause = updatePause
		if err := f.step(ctx); err != nil {
			pause = f.backoff.next()
		}
	}
}

func (f *follower) step(ctx context.Context) error {
	if f.link != nil && time.Now().After(f.returnAt) {
		f.turnHome()
	}
	if f.link == nil {
		return f.connect(ctx)
	}
	return f.poll(ctx)
}

// turnHome makes the next search ask the home node first, and the current node second.
func (f *follower) turnHome() {
	home := f.reader.addresses[0]
	if f.link.address == home {
		// The address may be that of a load balancer, which spreads only new connections.
		f.link.close()
		f.attach(newLink(home, f.reader.credentials))
		return
	}
	f.detach()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.order = withFirst(home, f.order)
}

func (f *follower) connect(ctx context.Context) error {
	search := f.newSearch(current(f.reporter.read, f.reader.timeout), f.reader.timeout)
	search.insist = true
	search.backoff = f.backoff
	u, link, err := search.run(ctx)
	if err != nil {
		if ctx.Err() == nil {
			f.noteOutage(err)
		}
		return err
	}
	f.deliver(u)
	f.attach(link)
	return nil
}

func (f *follower) poll(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// The report is made after this, so it has a rejection or is interrupted by it.
	f.mu.Lock()
	f.interrupt = cancel
	f.mu.Unlock()

	u, err := f.reporter.wait(ctx, f.link)
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		// The failure of one node is not worth a warning.
		f.detach()
		f.mu.Lock()
		defer f.mu.Unlock()
		f.connected = false
		f.order = slices.Concat(f.order[1:], f.order[:1])
		return err
	}
	f.backoff = backoff{}
	if u != nil {
		f.deliver(u)
	}
	return nil
}

func (f *follower) deliver(u *update) {
	published, warning := f.view.receive(u)
	f.mu.Lock()
	f.connected = u.source == SourceCluster
	f.outage = nil
	f.mu.Unlock()
	f.reader.warn(warning)
	f.reader.warn(f.reader.cache.keep(published))
}

func (f *follower) attach(l *link) {
	f.link = l
	f.returnAt = time.Now().Add(between(returnMin, returnMax))
	f.mu.Lock()
	defer f.mu.Unlock()
	f.order = withFirst(l.address, f.order)
}

func (f *follower) detach() {
	if f.link != nil {
		f.link.close()
		f.link = nil
	}
}

// noteOutage warns once of an error that lasts.
func (f *follower) noteOutage(err error) {
	f.mu.Lock()
	isKnown := errors.Is(f.outage, details(err).Kind)
	f.connected = false
	f.outage = err
	f.mu.Unlock()
	if !isKnown {
		f.reader.warn(err)
	}
}

func (f *follower) health() (connected bool, outage error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.connected, f.outage
}

func (f *follower) reportNow() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.interrupt()
}

// reportEnd sends the last report. If that is lost, the leader sees a silent process.
func (f *follower) reportEnd(ctx context.Context, end ending) {
	f.endMu.Lock()
	defer f.endMu.Unlock()
	// Without a tag, no node has ever responded.
	if end <= f.reported || f.view.standing().seen.tag == "" {
		return
	}
	f.reported = end
	if _, link, err := f.newSearch(f.reporter.last(end), lastReportTimeout).run(ctx); err == nil {
		link.close()
	}
}

func (f *follower) newSearch(request requestFunc, timeout time.Duration) search {
	f.reader.credentials.renew()
	f.mu.Lock()
	defer f.mu.Unlock()
	return search{addresses: f.order, credentials: f.reader.credentials, request: request, timeout: timeout}
}

func withFirst(first string, addresses []string) []string {
	others := filter(addresses, func(address string) bool { return address != first })
	return append([]string{first}, others...)
}
