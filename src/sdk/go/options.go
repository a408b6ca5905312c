package confman

import (
	"cmp"
	"log/slog"
	"maps"
	"os"
	"strconv"
	"strings"
	"time"
)

// Option configures [Live], [Load] or [Fixed]. It wins over the variable with
// the same meaning. An empty name or path, or a zero timeout, means the default.
type Option func(*options)

type options struct {
	selection    selection
	flat         bool
	restartKeys  []string
	tags         []string
	cache        string
	cacheSecrets bool
	timeout      time.Duration
	logger       *slog.Logger
	instance     string
	labels       map[string]string

	addresses  string
	dev        string
	key        string
	keyFile    string
	ca         string
	clientCert string
	clientKey  string
}

// Prefix selects the keys that begin with prefix. It remains a part of them.
func Prefix(prefix string) Option {
	return func(o *options) { o.selection.Prefix = prefix }
}

// Own leaves out inherited entries.
func Own() Option {
	return func(o *options) { o.selection.Own = true }
}

// Resolve resolves references to other entries.
func Resolve() Option {
	return func(o *options) { o.selection.Resolve = true }
}

// Flat keeps pool.size as one name, so a map can have both a and a.b.
func Flat() Option {
	return func(o *options) { o.flat = true }
}

// RestartKeys names the keys that the application reads only at its start,
// like "db.*" or "listen". A star stands for any text, and a pattern also covers
// the keys below it. After a change of one, the instance is outdated until its
// restart, and a rollout waits for that.
func RestartKeys(patterns ...string) Option {
	return func(o *options) { o.restartKeys = append(o.restartKeys, patterns...) }
}

// Tags takes the names of fields from the struct tags of other libraries,
// like "mapstructure" or "koanf". The tag confman still wins, and json loses.
func Tags(names ...string) Option {
	return func(o *options) { o.tags = append(o.tags, names...) }
}

// Cache names the file to start from while the cluster is away.
func Cache(path string) Option {
	return func(o *options) { o.cache = path }
}

// CacheSecrets lets the cache keep secrets, in plain text.
func CacheSecrets() Option {
	return func(o *options) { o.cacheSecrets = true }
}

// Timeout limits the start, unless the context ends it earlier.
// The default is CONFMAN_TIMEOUT, or 10 seconds.
func Timeout(timeout time.Duration) Option {
	return func(o *options) { o.timeout = timeout }
}

// Logger sends the warnings to logger instead of [slog.Default].
// Their attribute "error" is an [*Error].
func Logger(logger *slog.Logger) Option {
	return func(o *options) { o.logger = logger }
}

// Instance names the instance. The default is CONFMAN_INSTANCE, or the host name.
func Instance(name string) Option {
	return func(o *options) { o.instance = name }
}

// Label adds a label to those of CONFMAN_INSTANCE_LABELS.
func Label(name, value string) Option {
	return func(o *options) { o.labels[name] = value }
}

// Address names the nodes, like CONFMAN_ADDRESS.
func Address(addresses ...string) Option {
	return func(o *options) { o.addresses = strings.Join(addresses, ",") }
}

// Dev connects to the cluster of "confman dev" in a folder, like CONFMAN_DEV.
func Dev(folder string) Option {
	return func(o *options) { o.dev = folder }
}

// Key sets the API key, like CONFMAN_KEY.
func Key(key string) Option {
	return func(o *options) { o.key = key }
}

// KeyFile names a file with the API key, like CONFMAN_KEY_FILE.
// It is read again after a failed request, and so are certificates.
func KeyFile(path string) Option {
	return func(o *options) { o.keyFile = path }
}

// CA names a PEM file with the only certificates to trust, like CONFMAN_CA.
func CA(path string) Option {
	return func(o *options) { o.ca = path }
}

// ClientCert names the PEM files of a client certificate and its private key,
// like CONFMAN_CLIENT_CERT and CONFMAN_CLIENT_KEY.
func ClientCert(certPath, keyPath string) Option {
	return func(o *options) {
		o.clientCert = certPath
		o.clientKey = keyPath
	}
}

func newOptions(namespace string, given []Option) *options {
	o := &options{selection: selection{Namespace: namespace}, labels: map[string]string{}}
	for _, apply := range given {
		apply(o)
	}
	return o
}

func variable(name string) string {
	return strings.TrimSpace(os.Getenv(name))
}

func (o *options) startTimeout() (time.Duration, error) {
	if o.timeout > 0 {
		return o.timeout, nil
	}
	text := cmp.Or(variable("CONFMAN_TIMEOUT"), "10s")
	// The commands share the variable, and take days too.
	if number, ok := strings.CutSuffix(text, "d"); ok {
		if days, err := strconv.Atoi(number); err == nil {
			text = strconv.Itoa(24*days) + "h"
		}
	}
	timeout, err := time.ParseDuration(text)
	if err != nil || timeout <= 0 || o.timeout < 0 {
		return 0, errorf(ErrInvalid, "invalid Timeout or CONFMAN_TIMEOUT: expected a positive duration like 3s")
	}
	return timeout, nil
}

func (o *options) instanceName() (string, error) {
	if name := cmp.Or(o.instance, variable("CONFMAN_INSTANCE")); name != "" {
		return name, nil
	}
	name, err := os.Hostname()
	if err != nil {
		return "", errorf(ErrInvalid, "no host name, so set CONFMAN_INSTANCE: %w", err)
	}
	return name, nil
}

func (o *options) instanceLabels() (map[string]string, error) {
	labels := map[string]string{}
	for _, label := range splitList(variable("CONFMAN_INSTANCE_LABELS")) {
		name, value, ok := strings.Cut(label, "=")
		if !ok || name == "" {
			return nil, errorf(ErrInvalid, "invalid CONFMAN_INSTANCE_LABELS: expected a list like zone=a,tier=web")
		}
		labels[strings.TrimSpace(name)] = strings.TrimSpace(value)
	}
	maps.Copy(labels, o.labels)
	return labels, nil
}

// warn logs err, unless it is nil. The caller must hold no lock, because a
// handler may use the view.
func (o *options) warn(err error) {
	if err == nil {
		return
	}
	logger := cmp.Or(o.logger, slog.Default())
	logger.Warn("confman: "+string(details(err).Kind), "namespace", o.selection.Namespace, "error", err)
}
