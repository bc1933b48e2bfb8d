// Holds the lock PATH with Curator. For tests/bench/guard.py: see holders.py.

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryNTimes;

public class Holder {
    public static void main(String[] args) throws Exception {
        CuratorFramework curator = CuratorFrameworkFactory.builder()
            .connectString(System.getenv("CORRAL_SERVERS"))
            .sessionTimeoutMs(30000)
            .retryPolicy(new RetryNTimes(10, 100))
            // It would replace the relay's address by those of the servers.
            .ensembleTracker(false)
            .build();
        curator.start();
        new InterProcessMutex(curator, args[0]).acquire();
        System.out.println("held");
        if (System.in.read() < 0) {
            System.exit(0);
        }
        List<ByteBuffer> taken = new ArrayList<>();
        while (true) {
            taken.add(ByteBuffer.allocateDirect(1 << 20));
        }
    }
}
