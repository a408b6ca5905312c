package confman.spring;

import java.util.concurrent.locks.ReentrantLock;

/**
 * A view holds it while it checks and takes new entries, so that those of the other views stay as they are. The beans
 * follow before it is released, and so before the view reports the entries as applied.
 */
final class UpdateLock extends ReentrantLock {
    private static final long serialVersionUID = 1;

    private transient volatile Runnable beforeRelease = () -> {};

    void beforeRelease(Runnable step) {
        beforeRelease = step;
    }

    void run(Runnable step) {
        lock();
        try {
            step.run();
        } finally {
            unlock();
        }
    }

    @Override
    public void unlock() {
        try {
            if (getHoldCount() == 1) {
                beforeRelease.run();
            }
        } finally {
            super.unlock();
        }
    }
}
