// Holds a lock and creates numbered znodes, for tests/harness/applications.py:
//
//     LockedWriter HOSTS ROOT TIMEOUT_MS
//
// Prints "ack N" when ROOT/writes/N is known to exist, and "lost" if Curator
// gives up the session. Releases the lock and exits at the end of the standard
// input.

import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.KeeperException;

public class LockedWriter {
    static volatile boolean stopping;

    static void awaitEndOfInput() {
        try {
            System.in.readAllBytes();
        } catch (java.io.IOException e) {
            e.printStackTrace();
        }
        stopping = true;
    }

    public static void main(String[] args) throws Exception {
        int timeoutMs = Integer.parseInt(args[2]);
        CuratorFramework curator = CuratorFrameworkFactory.newClient(
            args[0], timeoutMs, timeoutMs, new RetryForever(20));
        curator.getConnectionStateListenable().addListener((client, state) -> {
            if (state == ConnectionState.LOST) {
                System.out.println("lost");
            }
        });
        curator.start();
        InterProcessMutex lock = new InterProcessMutex(curator, args[1] + "/lock");
        lock.acquire();
        new Thread(LockedWriter::awaitEndOfInput).start();
        for (long number = 0; !stopping; number++) {
            try {
                curator.create().forPath(args[1] + "/writes/" + number);
            } catch (KeeperException.NodeExistsException e) {
                // An earlier attempt succeeded, but its reply was lost.
            }
            System.out.println("ack " + number);
            Thread.sleep(10);
        }
        lock.release();
        curator.close();
    }
}
