// Runs Curator's locks on command, with the protocol of
// tests/client/test_recipes.c. See run() for the commands.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.Participant;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.locks.Lease;
import org.apache.curator.framework.recipes.locks.Revoker;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.data.Stat;

public class CuratorAgent {
    static CuratorFramework curator;
    static final Map<String, Named> all = new HashMap<>();

    static synchronized void say(String line) {
        System.out.println(line);
        System.out.flush();
    }

    // One claim; a mutex belongs to a thread, so each has its own.
    static class Named {
        final String name, kind, path;
        final ExecutorService thread = Executors.newSingleThreadExecutor();
        InterProcessMutex mutex;
        InterProcessSemaphoreV2 semaphore;
        Lease lease;
        LeaderLatch latch;
        int leases;

        Named(String name, String kind, String path, int leases) {
            this.name = name;
            this.kind = kind;
            this.path = path;
            this.leases = leases;
            if (kind.equals("lock")) {
                mutex = new InterProcessMutex(curator, path);
                mutex.makeRevocable(
                    m -> say("! changed " + name + " CORRAL_REVOKED"));
            } else if (kind.equals("read")) {
                mutex = new InterProcessReadWriteLock(curator, path).readLock();
            } else if (kind.equals("write")) {
                mutex =
                    new InterProcessReadWriteLock(curator, path).writeLock();
            } else if (kind.equals("semaphore")) {
                semaphore = new InterProcessSemaphoreV2(curator, path, leases);
            }
        }

        boolean acquire(long waitMs) throws Exception {
            long ms = waitMs < 0 ? 3600 * 1000 : waitMs;
            if (semaphore != null) {
                lease = semaphore.acquire(ms, TimeUnit.MILLISECONDS);
                return lease != null;
            }
            if (kind.equals("leader")) {
                latch = new LeaderLatch(curator, path, "curator");
                latch.start();
                return latch.await(ms, TimeUnit.MILLISECONDS);
            }
            return mutex.acquire(ms, TimeUnit.MILLISECONDS);
        }

        void release() throws Exception {
            if (semaphore != null) {
                semaphore.returnLease(lease);
            } else if (latch != null) {
                latch.close();
            } else {
                mutex.release();
            }
        }

        boolean alone() {
            return kind.equals("lock") || kind.equals("write");
        }

        int errors(String marks, int limit) throws Exception {
            List<String> there = curator.getChildren().forPath(marks);
            long writers =
                there.stream().filter(m -> m.startsWith("w")).count();
            boolean ok = semaphore != null ? there.size() <= limit
                         : alone()         ? there.size() == 1
                                           : writers == 0;
            if (!ok) {
                System.err.println("curator: " + name + ": marks " + there);
            }
            return ok ? 0 : 1;
        }

        int countUp(String counter) throws Exception {
            Stat stat = new Stat();
            String[] words =
                new String(curator.getData().storingStatIn(stat).forPath(
                               counter)).split(" ");
            String node = mutex.getParticipantNodes().iterator().next();
            long token = curator.checkExists().forPath(node).getCzxid();
            long value = Long.parseLong(words[0]) + 1;
            curator.setData().withVersion(stat.getVersion()).forPath(
                counter, (value + " " + token).getBytes());
            return token > Long.parseLong(words[1]) ? 0 : 1;
        }

        int holdOnce(String marks, int limit, String counter)
            throws Exception {
            int errors = 0;
            if (!acquire(-1)) {
                return 1;
            }
            String mark = curator.create()
                .withMode(CreateMode.EPHEMERAL_SEQUENTIAL)
                .forPath(marks + (alone() ? "/w-" : "/r-"));
            errors += errors(marks, limit);
            if (alone()) {
                errors += countUp(counter);
            }
            curator.delete().forPath(mark);
            release();
            return errors;
        }
    }

    // Runs the work on the claim's thread, and prints its result.
    static void later(Named named, String prefix, Callable<String> work) {
        named.thread.submit(() -> {
            String code;
            try {
                code = work.call();
            } catch (Exception e) {
                code = e.toString().replace('\n', ' ');
            }
            say(prefix + " " + code);
        });
    }

    static void run(String id, String[] words) throws Exception {
        Named named = all.get(words[1]);
        String ok = id + " CORRAL_OK";
        if (words[0].equals("claim")) { // KIND PATH IGNORED_LAYOUT LEASES
            all.put(id, new Named(id, words[1], words[2],
                                  Integer.parseInt(words[4])));
            say(ok);
        } else if (words[0].equals("acquire")) {
            say(ok);
            later(named, "! acquired " + named.name,
                  () -> named.acquire(Long.parseLong(words[2]))
                            ? "CORRAL_OK" : "CORRAL_OPERATION_TIMEOUT");
        } else if (words[0].equals("release")) {
            say(ok);
            later(named, "! released " + named.name, () -> {
                named.release();
                return "CORRAL_OK";
            });
        } else if (words[0].equals("contend")) {
            later(named, id, () -> {
                int errors = 0;
                for (int i = 0; i < Integer.parseInt(words[2]); i++) {
                    errors += named.holdOnce(
                        words[3], Integer.parseInt(words[4]), words[5]);
                }
                return errors == 0 ? "CORRAL_OK" : errors + " errors";
            });
        } else if (words[0].equals("participants")) {
            StringBuilder ids = new StringBuilder(ok + " ");
            for (Participant one :
                 new LeaderLatch(curator, words[1]).getParticipants()) {
                ids.append("|").append(one.getId());
            }
            say(ids.toString());
        } else if (words[0].equals("holder")) {
            say(ok + " " + named.mutex.getParticipantNodes().iterator().next());
        } else if (words[0].equals("revoke")) {
            Revoker.attemptRevoke(curator, words[1]);
            say(ok);
        }
    }

    public static void main(String[] args) throws Exception {
        CuratorFrameworkFactory.Builder builder =
            CuratorFrameworkFactory.builder().connectString(args[0])
                .sessionTimeoutMs(10000).connectionTimeoutMs(10000)
                .retryPolicy(new RetryNTimes(10, 200));
        if (args.length > 1) { // USER:PASSWORD
            builder.authorization("digest", args[1].getBytes());
        }
        curator = builder.build();
        curator.start();
        BufferedReader in =
            new BufferedReader(new InputStreamReader(System.in));
        String line;
        while ((line = in.readLine()) != null) {
            String[] parts = line.split(" ", 2);
            run(parts[0], parts[1].split(" "));
        }
        for (Named named : all.values()) {
            named.thread.shutdownNow();
        }
        curator.close();
        System.exit(0);
    }
}
