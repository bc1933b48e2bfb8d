// Joins one of Curator's recipes for each input line "KIND PATH", and stays in
// the recipe until the input ends.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.UUID;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.framework.recipes.queue.DistributedQueue;
import org.apache.curator.framework.recipes.queue.QueueBuilder;
import org.apache.curator.framework.recipes.queue.QueueSerializer;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.retry.RetryNTimes;

public class CuratorRecipes {
    static class Bytes implements QueueSerializer<byte[]> {
        public byte[] serialize(byte[] item) {
            return item;
        }

        public byte[] deserialize(byte[] bytes) {
            return bytes;
        }
    }

    static void join(CuratorFramework curator, String kind, String path)
        throws Exception {
        String id = UUID.randomUUID().toString();
        switch (kind) {
        case "lock":
            new InterProcessMutex(curator, path).acquire();
            break;
        case "read":
            new InterProcessReadWriteLock(curator, path).readLock().acquire();
            break;
        case "write":
            new InterProcessReadWriteLock(curator, path).writeLock().acquire();
            break;
        case "semaphore":
            new InterProcessSemaphoreV2(curator, path, 2).acquire();
            break;
        case "election":
            new LeaderLatch(curator, path).start();
            break;
        case "group":
            new GroupMember(curator, path, "member-" + id + "-a").start();
            break;
        case "uuid-group":
            new GroupMember(curator, path, id).start();
            break;
        case "barrier":
            new DistributedDoubleBarrier(curator, path, 3).enter();
            break;
        case "simple-queue":
            new SimpleDistributedQueue(curator, path).offer(new byte[1]);
            break;
        case "queue":
            DistributedQueue<byte[]> queue =
                QueueBuilder.builder(curator, null, new Bytes(), path)
                    .buildQueue();
            queue.start();
            queue.put(new byte[1]);
            break;
        default:
            throw new IllegalArgumentException(kind);
        }
    }

    public static void main(String[] args) throws Exception {
        CuratorFramework curator = CuratorFrameworkFactory.newClient(
            args[0], new RetryNTimes(10, 200));
        curator.start();
        BufferedReader in =
            new BufferedReader(new InputStreamReader(System.in));
        String line;
        while ((line = in.readLine()) != null) {
            String[] words = line.split(" ");
            new Thread(() -> {
                try {
                    join(curator, words[0], words[1]);
                } catch (Exception e) {
                    e.printStackTrace();
                }
            }).start();
        }
        Runtime.getRuntime().halt(0);
    }
}
