// The Curator lock holder of tests/chaos/campaign_proxied.py, which describes
// the arguments and the events.

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.KeeperException;

public class ProxiedHolder {
    static final int PAUSE_MS = 50;
    static String root, hosts;
    static int site, sites, life;

    static class Mutex extends InterProcessMutex {
        Mutex(CuratorFramework curator, String path) {
            super(curator, path);
        }

        long sequence() {
            String path = getLockPath();
            return Long.parseLong(path.substring(path.length() - 10));
        }
    }

    static void report(String event, int lock, int attempt, String more) {
        System.out.println("{\"t\": " + System.nanoTime() / 1000 + ", \"w\": "
            + site + ", \"i\": " + life + ", \"n\": " + (attempt * 1000 + lock)
            + ", \"lock\": " + lock + ", \"e\": \"" + event + "\"" + more
            + "}");
    }

    static void hold(int lock, int attempt, int timeoutMs) throws Exception {
        String path = root + "/" + lock;
        CountDownLatch suspended = new CountDownLatch(1);
        AtomicBoolean expired = new AtomicBoolean();
        try (CuratorFramework curator = CuratorFrameworkFactory.newClient(
                 hosts, timeoutMs, timeoutMs, new RetryNTimes(3, 100))) {
            curator.getConnectionStateListenable().addListener((c, state) -> {
                if (state == ConnectionState.SUSPENDED
                    && suspended.getCount() > 0) {
                    report("lost", lock, attempt, "");
                    suspended.countDown();
                } else if (state == ConnectionState.LOST) {
                    expired.set(true);
                } else if (state == ConnectionState.RECONNECTED
                           && !expired.get()) {
                    report("state", lock, attempt,
                           ", \"state\": \"connected\"");
                }
            });
            curator.start();
            while (life == 0 && attempt == 0 && lock / 2 % sites != site
                   && curator.getChildren().forPath(path).isEmpty()) {
                Thread.sleep(4 * PAUSE_MS);
            }
            Mutex mutex = new Mutex(curator, path);
            mutex.acquire();
            if (suspended.getCount() == 0) {
                return;
            }
            report("got", lock, attempt, ", \"token\": " + mutex.sequence()
                + ", \"timeout\": " + timeoutMs);
            while (!suspended.await(PAUSE_MS, TimeUnit.MILLISECONDS)) {
                if (lock % 2 == 1) {
                    curator.checkExists().inBackground().forPath(path);
                }
            }
            Thread.sleep(timeoutMs);
        } catch (KeeperException e) {
            System.err.println("lock " + lock + ": " + e);
        }
    }

    static void contend(int lock, int timeoutMs) {
        try {
            for (int attempt = 0;; attempt++) {
                hold(lock, attempt, timeoutMs);
            }
        } catch (Exception e) {
            e.printStackTrace();
            System.exit(1);
        }
    }

    public static void main(String[] args) {
        root = args[0];
        site = Integer.parseInt(args[1]);
        sites = Integer.parseInt(args[2]);
        String[] timeouts = args[3].split(",");
        hosts = args[5];
        life = Integer.parseInt(args[7]);
        for (int i = 0; i < timeouts.length; i++) {
            int lock = i;
            new Thread(() -> contend(lock, Integer.parseInt(timeouts[lock])))
                .start();
        }
    }
}
