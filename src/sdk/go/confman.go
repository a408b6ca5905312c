package confman

import "context"

// Live reads a namespace with what it inherits, and follows its changes until
// the view is closed. The process becomes an instance, and can be a canary.
//
// T is a struct or a map. The context bounds only the start. An error is an [*Error].
func Live[T any](ctx context.Context, namespace string, options ...Option) (*View[T], error) {
	o := newOptions(namespace, options)
	if path := variable("CONFMAN_FILE"); path != "" {
		return fileView[T](path, o)
	}
	view, err := newView[T](o)
	if err != nil {
		return nil, err
	}
	if view.follower, err = startFollower(ctx, view, o); err != nil {
		return nil, err
	}
	view.spawn(view.follower.run)
	view.spawn(view.dispatch)
	return view, nil
}

// Load reads the published values of a namespace once, and reports nothing.
//
// T is a struct or a map. An error is an [*Error].
func Load[T any](ctx context.Context, namespace string, options ...Option) (*T, error) {
	o := newOptions(namespace, options)
	if path := variable("CONFMAN_FILE"); path != "" {
		view, err := fileView[T](path, o)
		if err != nil {
			return nil, err
		}
		return view.Get(), nil
	}
	view, err := newView[T](o)
	if err != nil {
		return nil, err
	}
	reader, err := newReader(o)
	if err != nil {
		return nil, err
	}
	u, link, err := reader.first(ctx, o.selection.list, loadShare)
	if err != nil {
		return nil, err
	}
	if link != nil {
		link.close()
	}
	if err := view.adopt(u); err != nil {
		return nil, err
	}
	o.warn(reader.cache.keep(u))
	return view.Get(), nil
}

func fileView[T any](path string, o *options) (*View[T], error) {
	view, err := newView[T](o)
	if err != nil {
		return nil, err
	}
	u, err := readFile(path, o)
	if err != nil {
		return nil, err
	}
	if err := view.adopt(u); err != nil {
		return nil, err
	}
	return view, nil
}
