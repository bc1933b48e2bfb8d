// Writes to a znode twenty times per second, for test_kubernetes_secure.py:
//
//     SteadyWriter HOSTS PATH
//
// Prints "state NAME" for each change of the connection's state, "error TEXT"
// for each failed write, and about once per second "alive SESSION PAUSE_MS" with
// the longest time between two successful writes since the previous such line.

import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.data.Stat;

public class SteadyWriter {
    static final int TIMEOUT_MS = 10000;

    static long nowMs() {
        return System.nanoTime() / 1000000;
    }

    public static void main(String[] args) throws Exception {
        CuratorFramework curator = CuratorFrameworkFactory.newClient(
            args[0], TIMEOUT_MS, TIMEOUT_MS, new RetryNTimes(0, 0));
        curator.getConnectionStateListenable().addListener(
            (client, state) -> System.out.println("state " + state));
        curator.start();
        curator.blockUntilConnected();
        curator.create().withMode(CreateMode.EPHEMERAL).forPath(args[1]);

        long last = nowMs(), reported = last, longest = 0;
        for (;; Thread.sleep(50)) {
            Stat stat;
            try {
                stat = curator.setData().forPath(args[1], new byte[100]);
            } catch (KeeperException e) {
                System.out.println("error " + e.code());
                if (e.code() == KeeperException.Code.NONODE) {
                    System.exit(1); // The session has expired.
                }
                continue;
            }
            long now = nowMs();
            longest = Math.max(longest, now - last);
            last = now;
            if (now - reported >= 1000) {
                System.out.printf(
                    "alive %x %d%n", stat.getEphemeralOwner(), longest);
                reported = now;
                longest = 0;
            }
        }
    }
}
