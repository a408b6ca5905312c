// Package confman holds a namespace of a Confman cluster as a typed value,
// keeps it up to date, and takes part in rollouts.
//
//	config, err := confman.Live[Settings](ctx, "shop/prod", confman.Cache("shop.cache"), confman.RestartKeys("db.*"))
//	if err != nil {
//		return err
//	}
//	defer func() { config.CloseWithError(err) }() // err is the named result
//
//	size := config.Get().Pool.Size
//
// [Live] follows a namespace, [Load] reads it once, and [Fixed] makes a view
// for tests. The connection comes from CONFMAN_ADDRESS and CONFMAN_KEY or
// CONFMAN_KEY_FILE, or from a "confman dev" in the working directory.
// CONFMAN_FILE replaces the cluster with a JSON file.
//
// # Fields
//
// A field matches a key by its confman tag, else by its json tag, else by its
// name. Case, "_" and "-" make no difference. Both db.max-conns and
// DB_MAX_CONNS fill the field DB.MaxConns. Other keys are ignored.
//
//	type Settings struct {
//		Database url.URL       `confman:"db.url,required"`
//		Timeout  time.Duration `default:"30s"`
//		Client   *http.Client  `confman:"-"`
//	}
//
// Strings become numbers, booleans, durations, URLs, lists, and any
// [encoding.TextUnmarshaler]. A null counts as an absent key. A pointer without
// a key stays nil. In a field of type any, numbers are [encoding/json.Number].
//
// # Validation
//
// A type at any depth can refuse its value with a method
//
//	Validate() error
//
// The view then keeps its last good value, and a canary aborts its rollout.
// Validate also sees values that are never used, so it must change nothing but
// its receiver.
package confman
