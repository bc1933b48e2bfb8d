// A worker for tests/chaos/recipes.py --mixed curator that uses Curator's
// recipes. It proves ownership and replaces interrupted sessions in the same
// way as tests/chaos/recipes_kazoo.py, which explains the reasons.

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.AtomicValue;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedBarrier;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.locks.Lease;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.OpResult;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;

public class CuratorWorker {
    static final String OK = "CORRAL_OK";
    static final int CONNECT_MS = 5000, RECOVERY_MS = 2000;
    static final int SHORT_WAIT_MS = 50, FOREVER_MS = 3600 * 1000;
    static final FileOutputStream out =
        new FileOutputStream(FileDescriptor.out);
    static final Map<String, String> options = new HashMap<>();
    static final AtomicInteger steps = new AtomicInteger();
    static String recipe, path;
    static Random random;
    static volatile boolean calm;

    // An instance represents one session.
    final CountDownLatch interrupted = new CountDownLatch(1);
    final CountDownLatch over = new CountDownLatch(1);
    CuratorFramework curator;
    ZooKeeper zk;
    int step, round;

    static long nowUs() {
        return System.nanoTime() / 1000; // CLOCK_MONOTONIC on Linux
    }

    // Writes one row. The fields are alternating names and values.
    static synchronized void log(String event, Object... fields) {
        StringBuilder row = new StringBuilder("{\"t\":").append(nowUs())
            .append(",\"w\":").append(options.get("--id"))
            .append(",\"i\":").append(options.get("--life"))
            .append(",\"e\":\"").append(event).append('"');
        for (int i = 0; i < fields.length; i += 2) {
            String quote = fields[i + 1] instanceof String ? "\"" : "";
            row.append(",\"").append(fields[i]).append("\":").append(quote)
                .append(fields[i + 1]).append(quote);
        }
        try {
            out.write(row.append("}\n").toString().getBytes());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    // Proves repeatedly that znode exists. An exclusive holder does so by
    // writing the fencing token to the register.
    void use(String znode, boolean exclusive) throws Exception {
        Stat stat = zk.exists(znode, false);
        if (stat == null) {
            throw new KeeperException.NoNodeException(znode);
        }
        long token = stat.getCzxid();
        log("got", "n", step, "token", token);
        boolean slow = !calm && random.nextInt(100) < 8;
        long end = nowUs() + 1000 * random.nextInt(slow ? 1500 : 30);
        for (int count = 0; count < 2 || nowUs() < end; count++) {
            Thread.sleep(count == 0 ? 0 : 10);
            long before = nowUs();
            OpResult result = zk.multi(List.of(
                Op.check(znode, -1),
                Op.setData(path + (exclusive ? "-reg" : "-probe"),
                           Long.toString(token).getBytes(), -1))).get(1);
            long after = nowUs();
            if (exclusive) {
                log("wrote", "n", step, "code", OK, "token", token, "version",
                    ((OpResult.SetDataResult) result).getStat().getVersion());
            }
            log("look", "n", step, "a", before, "b", after, "held", true);
        }
        log("release", "n", step);
    }

    // Logs a request for a lock, and returns the request's timeout.
    int ask(String kind) {
        log("ask", "n", step, "kind", kind);
        return random.nextInt(4) == 0 ? SHORT_WAIT_MS : FOREVER_MS;
    }

    void contend(String kind, InterProcessMutex mutex) throws Exception {
        // Curator has no public method that returns the holder's znode.
        var znode = InterProcessMutex.class.getDeclaredMethod("getLockPath");
        znode.setAccessible(true);
        if (mutex.acquire(ask(kind), MILLISECONDS)) {
            use((String) znode.invoke(mutex), !kind.equals("read"));
            mutex.release();
        }
    }

    void lock() throws Exception {
        contend("lock", new InterProcessMutex(curator, path));
    }

    void readWriteLock() throws Exception {
        var lock = new InterProcessReadWriteLock(curator, path);
        if (random.nextBoolean()) {
            contend("read", lock.readLock());
        } else {
            contend("write", lock.writeLock());
        }
    }

    void semaphore() throws Exception {
        int leases = Integer.parseInt(options.get("--count"));
        Lease lease = new InterProcessSemaphoreV2(curator, path, leases)
            .acquire(ask("lease"), MILLISECONDS);
        if (lease != null) {
            use(path + "/leases/" + lease.getNodeName(), false);
            lease.close();
        }
    }

    void election() throws Exception {
        try (LeaderLatch latch = new LeaderLatch(curator, path)) {
            int timeoutMs = ask("leader");
            latch.start();
            if (latch.await(timeoutMs, MILLISECONDS)) {
                use(latch.getLastPathIsLeader(), true);
            }
        }
    }

    void counter() throws Exception {
        var counter =
            new DistributedAtomicLong(curator, path, new RetryNTimes(0, 0));
        long add = 1 + random.nextInt(1000);
        log("add", "n", step, "add", add);
        AtomicValue<Long> result;
        do {
            result = counter.add(add);
        } while (!result.succeeded());
        log("added", "n", step, "add", add, "code", OK, "value",
            result.postValue());
        Thread.sleep(20);
    }

    void barrier() throws Exception {
        new DistributedBarrier(curator, String.format("%s/b-%06d", path, round))
            .waitOnBarrier();
        // The server of a new session may not have the barrier yet.
        if (curator.getZookeeperClient().getZooKeeper() != zk) {
            throw new KeeperException.SessionExpiredException();
        }
        log("passed", "round", round++, "code", OK);
    }

    // Joins the group and logs how the list of members changes. The worker
    // leaves at random, but stays after the faults have ended.
    void member() throws Exception {
        byte[] data = (options.get("--life") + "." + step).getBytes();
        try (var member = new GroupMember(
                 curator, path, "w" + options.get("--id"), data)) {
            member.start();
            log("watching");
            log("saw", "change", "known", "name", "");
            Map<String, String> known = new HashMap<>();
            while (calm || random.nextInt(30) > 0) {
                Map<String, byte[]> members = member.getCurrentMembers();
                for (String name : List.copyOf(known.keySet())) {
                    if (!members.containsKey(name)) {
                        known.remove(name);
                        log("saw", "change", "left", "name", name);
                    }
                }
                members.forEach((name, bytes) -> {
                    String text = bytes == null ? "" : new String(bytes);
                    String old = known.put(name, text);
                    if (!text.equals(old)) {
                        log("saw", "change", old == null ? "joined" : "changed",
                            "name", name, "data", text);
                    }
                });
                Thread.sleep(20);
            }
        }
    }

    void work() {
        try {
            zk = curator.getZookeeperClient().getZooKeeper();
            while (over.getCount() > 0) {
                step = steps.incrementAndGet();
                switch (recipe) {
                    case "lock": lock(); break;
                    case "rwlock": readWriteLock(); break;
                    case "semaphore": semaphore(); break;
                    case "election": election(); break;
                    case "counter": counter(); break;
                    case "barrier": barrier(); break;
                    case "member": member(); break;
                    default: throw new IllegalArgumentException(recipe);
                }
                Thread.sleep(random.nextInt(10));
            }
        } catch (KeeperException e) {
            log("error", "error", e.code().name());
        } catch (Exception e) {
            if (interrupted.getCount() > 0) {
                e.printStackTrace();
                Runtime.getRuntime().halt(1);
            }
        }
        over.countDown();
        interrupted.countDown();
    }

    void run() throws Exception {
        int timeoutMs = Integer.parseInt(options.get("--timeout"));
        // A retry after a connection loss could apply an addition twice.
        int retries = recipe.equals("counter") ? 0 : 10;
        curator = CuratorFrameworkFactory.builder()
            .connectString(options.get("--hosts"))
            .ensembleTracker(false) // It would bypass the fault proxy.
            .sessionTimeoutMs(timeoutMs).connectionTimeoutMs(timeoutMs)
            .retryPolicy(new RetryNTimes(retries, 50)).build();
        curator.getConnectionStateListenable().addListener((client, state) -> {
            log("state", "state", state.name().toLowerCase());
            if (state == ConnectionState.LOST) {
                over.countDown();
            }
            if (state != ConnectionState.CONNECTED) {
                interrupted.countDown();
            }
        });
        curator.start();
        Thread thread = new Thread(this::work);
        if (curator.blockUntilConnected(CONNECT_MS, MILLISECONDS)) {
            log("session");
            thread.start();
            interrupted.await();
            over.await(RECOVERY_MS, MILLISECONDS);
        }
        over.countDown();
        thread.interrupt();
        curator.close();
        thread.join(RECOVERY_MS);
        log("over");
    }

    public static void main(String[] args) throws Exception {
        for (int i = 0; i < args.length; i += 2) {
            options.put(args[i], args[i + 1]);
        }
        recipe = options.get("--recipe");
        path = options.get("--path");
        random = new Random(Long.parseLong(options.get("--seed")));
        log("start");
        new Thread(() -> {
            new BufferedReader(new InputStreamReader(System.in)).lines()
                .forEach(line -> calm |= line.equals("calm"));
            log("end");
            Runtime.getRuntime().halt(0);
        }).start();
        while (true) {
            new CuratorWorker().run();
        }
    }
}
