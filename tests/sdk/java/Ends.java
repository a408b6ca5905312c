package contract;

import confman.Confman;
import confman.Live;
import confman.Values;

/** Opens a view, and ends in the way that its second argument names. A line on standard output asks for a signal. */
public final class Ends {
    /** Like that of Spring Boot DevTools. */
    private static final class SilentExitException extends RuntimeException {
        private static final long serialVersionUID = 1;
    }

    private Ends() {}

    public static void main(String[] arguments) throws InterruptedException {
        String way = arguments[1];
        if (way.equals("handler-before")) {
            Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> Runtime.getRuntime().halt(7));
        }
        Live<Values> view = Confman.namespace(arguments[0]).live();
        switch (way) {
            case "handler-before" -> fail();
            case "handler-after" -> {
                Thread.setDefaultUncaughtExceptionHandler((thread, error) -> System.exit(7));
                fail();
            }
            case "throw-after-close" -> {
                try (view) {
                    fail();
                }
            }
            case "devtools" -> throw new SilentExitException();
            case "exit" -> System.exit(1);
            case "exit-after-close" -> {
                view.close();
                System.exit(1);
            }
            case "exit-with-closing-hook" -> {
                Runtime.getRuntime().addShutdownHook(new Thread(view::close));
                System.exit(1);
            }
            case "worker-fails" -> {
                var worker = new Thread(Ends::fail);
                worker.start();
                worker.join();
            }
            case "last-thread-fails" -> afterMain(Ends::fail);
            case "signal-fails-main" -> {
                Thread main = Thread.currentThread();
                Runtime.getRuntime().addShutdownHook(new Thread(() -> {
                    main.interrupt();
                    join(main);
                    view.close();
                }));
                awaitSignal();
            }
            case "outlive-main" -> {
                view.onChange(values -> System.out.println(values.getInt("pool.size")));
                afterMain(Ends::awaitSignal);
                fail();
            }
            default -> throw new IllegalArgumentException(way);
        }
    }

    private static void afterMain(Runnable work) {
        Thread main = Thread.currentThread();
        var worker = new Thread(() -> {
            join(main);
            work.run();
        });
        worker.start();
    }

    private static void awaitSignal() {
        System.out.println("ready");
        join(Thread.currentThread());
    }

    private static void join(Thread thread) {
        try {
            thread.join();
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    private static void fail() {
        throw new IllegalStateException("planned failure");
    }
}
