// Holds several LeaderLatches for test_proxied_clients.py, each with its own
// Curator client and path:
//
//     Latches HOSTS COUNT TIMEOUT_MS
//
// Prints each change of a connection's state, and "leader" or "not leader" for
// each change of a latch. Exits at the end of the standard input.

import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.retry.RetryNTimes;

public class Latches {
    static void hold(String hosts, String path, int timeoutMs)
        throws Exception {
        CuratorFramework curator = CuratorFrameworkFactory.newClient(
            hosts, timeoutMs, timeoutMs, new RetryNTimes(3, 100));
        curator.getConnectionStateListenable().addListener(
            (client, state) -> System.out.println(state));
        curator.start();
        LeaderLatch latch = new LeaderLatch(curator, path);
        latch.addListener(new LeaderLatchListener() {
            public void isLeader() {
                System.out.println("leader");
            }

            public void notLeader() {
                System.out.println("not leader");
            }
        });
        latch.start();
    }

    public static void main(String[] args) throws Exception {
        for (int i = 0; i < Integer.parseInt(args[1]); i++) {
            hold(args[0], "/latch-" + i, Integer.parseInt(args[2]));
        }
        System.in.readAllBytes();
        System.exit(0);
    }
}
