// Overwrites random znodes as fast as possible with ZooKeeper's Java client, for
// java_load.py. The arguments are the number of znodes and the number of
// outstanding writes per connection.
//
// Each line of the standard input starts one run, so that the JVM stays warm. The
// line contains the duration in seconds and the comma-separated servers. The reply
// is a line with the number of writes and the elapsed seconds.

import java.util.ArrayList;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.Scanner;
import java.util.stream.IntStream;
import org.apache.zookeeper.AsyncCallback.StatCallback;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.ZooKeeper;

public class ZooKeeperLoad {
    static final int SESSION_TIMEOUT_MS = 30000;
    static final int KEYS_PER_PARENT = 10000;
    static final byte[] VALUE = new byte[100];

    // Returns the path that "corral-bench populate --path /java" creates for a key.
    static String path(int key) {
        return "/java/d%03d/k%07d".formatted(key / KEYS_PER_PARENT, key);
    }

    static long write(String server, String[] paths, int depth, long endNs)
            throws Exception {
        var window = new Semaphore(depth);
        StatCallback done = (code, path, context, stat) -> {
            if (code != 0) {
                System.err.println("cannot write " + path + ": " + Code.get(code));
                System.exit(1);
            }
            window.release();
        };
        try (var client = new ZooKeeper(server, SESSION_TIMEOUT_MS, _ -> {})) {
            long count = 0;
            for (; System.nanoTime() < endNs; count++) {
                window.acquire();
                client.setData(paths[ThreadLocalRandom.current().nextInt(paths.length)],
                    VALUE, -1, done, null);
            }
            window.acquire(depth);
            return count;
        }
    }

    public static void main(String[] args) throws Exception {
        String[] paths = IntStream.range(0, Integer.parseInt(args[0]))
            .mapToObj(ZooKeeperLoad::path).toArray(String[]::new);
        int depth = Integer.parseInt(args[1]);
        try (var input = new Scanner(System.in); var pool = Executors.newCachedThreadPool()) {
            while (input.hasNext()) {
                long beganNs = System.nanoTime(), count = 0;
                long endNs = beganNs + (long) (Double.parseDouble(input.next()) * 1e9);
                var writers = new ArrayList<Callable<Long>>();
                for (String server : input.next().split(",")) {
                    writers.add(() -> write(server, paths, depth, endNs));
                }
                for (var result : pool.invokeAll(writers)) {
                    count += result.get();
                }
                System.out.println(count + " " + (System.nanoTime() - beganNs) / 1e9);
            }
        }
    }
}
