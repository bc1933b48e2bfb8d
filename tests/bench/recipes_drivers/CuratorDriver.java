// Runs the workloads of tests/bench/recipes.py with Curator. That script
// describes the workloads and the commands on the standard input.
//
// Usage: java CuratorDriver HOST:PORT...

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.cache.CuratorCacheListener;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.nodes.PersistentNode;
import org.apache.curator.framework.recipes.queue.DistributedQueue;
import org.apache.curator.framework.recipes.queue.QueueBuilder;
import org.apache.curator.framework.recipes.queue.QueueConsumer;
import org.apache.curator.framework.recipes.queue.QueueSerializer;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.ExponentialBackoffRetry;
import org.apache.zookeeper.CreateMode;

public class CuratorDriver {
    static final int SESSION_TIMEOUT_MS = 30000;
    static final BufferedReader input =
        new BufferedReader(new InputStreamReader(System.in));

    interface Task {
        void run(int index) throws Exception;
    }

    final String path;
    final int size, jobMs;
    final long firstItem;
    final double warmupSeconds, measureSeconds;
    final CuratorFramework[] sessions;
    final CountDownLatch stop = new CountDownLatch(1);
    volatile boolean dismissed;
    long total, totalAtStart;
    double warmAt, startedAt;

    CuratorDriver(String[] words) {
        path = words[1];
        size = Integer.parseInt(words[2]);
        sessions = new CuratorFramework[Integer.parseInt(words[3])];
        firstItem = Long.parseLong(words[4]);
        warmupSeconds = Double.parseDouble(words[5]);
        measureSeconds = Double.parseDouble(words[6]);
        jobMs = Integer.parseInt(words[7]);
    }

    static void exit(String line) {
        System.out.println(line);
        Runtime.getRuntime().halt(1);
    }

    static void fail(Throwable error) {
        error.printStackTrace();
        exit("error " + error.toString().replace('\n', ' '));
    }

    static void verify(boolean condition, String violation) {
        if (!condition) {
            exit("violation " + violation);
        }
    }

    static void waitForGo() throws Exception {
        System.out.println("ready");
        if (input.readLine() == null) {
            Runtime.getRuntime().halt(1);
        }
    }

    // Runs a setup or cleanup task for each index, many of them at a time.
    static void inParallel(int count, Task task) throws Exception {
        ExecutorService pool = Executors.newFixedThreadPool(100);
        List<Callable<Void>> calls = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            int index = i;
            calls.add(() -> {
                task.run(index);
                return null;
            });
        }
        for (Future<Void> result : pool.invokeAll(calls)) {
            result.get();
        }
        pool.shutdown();
    }

    boolean stopped() {
        return stop.getCount() == 0;
    }

    // Counts a completed operation, and starts or stops the measurement.
    synchronized void countOperation() {
        double now = System.nanoTime() / 1e9;
        if (++total == 1) {
            warmAt = now + warmupSeconds;
            System.out.println("first");
        }
        if (totalAtStart == 0) {
            if (now >= warmAt) {
                totalAtStart = total;
                startedAt = now;
                System.out.println("start");
            }
        } else if (now - startedAt >= measureSeconds) {
            System.out.println("stop " + (total - totalAtStart) + " " +
                               (now - startedAt));
            stop.countDown();
        }
    }

    CuratorFramework sessionOf(int worker) {
        return sessions[worker % sessions.length];
    }

    List<Thread> startWorkers(Task work) {
        List<Thread> workers = new ArrayList<>();
        for (int i = 0; i < size; i++) {
            int index = i;
            workers.add(new Thread(() -> {
                try {
                    work.run(index);
                } catch (Exception error) {
                    fail(error);
                }
            }));
            workers.get(i).start();
        }
        return workers;
    }

    void contend(int index, AtomicInteger holders) throws Exception {
        InterProcessMutex lock = new InterProcessMutex(sessionOf(index), path);
        try {
            while (!stopped()) {
                lock.acquire();
                verify(holders.incrementAndGet() == 1,
                       "two contenders hold the lock");
                if (!stopped()) {
                    countOperation();
                }
                Thread.yield();
                holders.decrementAndGet();
                lock.release();
            }
        } catch (Exception error) {
            if (!stopped()) {
                throw error;
            }
        }
    }

    void lock() throws Exception {
        InterProcessMutex gate = new InterProcessMutex(sessions[0], path);
        gate.acquire();
        AtomicInteger holders = new AtomicInteger(1);
        List<Thread> workers = startWorkers(index -> contend(index, holders));
        while (sessions[0].checkExists().forPath(path).getNumChildren() <=
               size) {
            Thread.sleep(10);
        }
        waitForGo();
        holders.decrementAndGet();
        gate.release();
        stop.await();
        // Passing the lock through the whole wait queue would take too long.
        workers.forEach(Thread::interrupt);
        for (Thread worker : workers) {
            worker.join();
        }
    }

    // Curator finishes an item when consumeMessage() returns, so the next call
    // marks the end of a cycle.
    class Consumer implements QueueConsumer<Long>, QueueSerializer<Long> {
        final CountDownLatch closed = new CountDownLatch(1);
        DistributedQueue<Long> queue;
        long next = firstItem;

        public byte[] serialize(Long number) {
            return String.format("%0100d", number).getBytes();
        }

        public Long deserialize(byte[] data) {
            return Long.parseLong(new String(data));
        }

        public void consumeMessage(Long number) throws Exception {
            if (next > firstItem && !stopped()) {
                countOperation();
            }
            if (stopped()) {
                closed.await(); // Leave this item for the next run.
                return;
            }
            verify(number == next++, "an item was skipped or taken twice");
            try {
                queue.put(number + size);
            } catch (Exception error) {
                fail(error);
            }
        }

        public void stateChanged(CuratorFramework session,
                                 ConnectionState state) {
        }
    }

    void queue() throws Exception {
        Consumer consumer = new Consumer();
        consumer.queue = QueueBuilder
            .builder(sessions[0], consumer, consumer, path + "/entries")
            .lockPath(path + "/taken").putInBackground(false).buildQueue();
        waitForGo();
        consumer.queue.start();
        stop.await();
        sessions[0].close();
        consumer.queue.close();
        consumer.closed.countDown();
    }

    class Worker extends Consumer {
        final AtomicLong numbers;
        final Set<Long> seen;

        Worker(AtomicLong numbers, Set<Long> seen) {
            this.numbers = numbers;
            this.seen = seen;
        }

        @Override
        public void consumeMessage(Long number) throws Exception {
            long jobEnd = System.nanoTime() + jobMs * 1000000L;
            if (dismissed) {
                closed.await();
                return;
            }
            verify(seen.add(number), "an item was taken twice");
            queue.put(numbers.getAndIncrement());
            TimeUnit.NANOSECONDS.sleep(jobEnd - System.nanoTime());
            synchronized (CuratorDriver.this) {
                if (!stopped()) {
                    countOperation();
                }
            }
        }
    }

    void workers() throws Exception {
        AtomicLong numbers = new AtomicLong(firstItem);
        Set<Long> seen = ConcurrentHashMap.newKeySet();
        Worker[] workers = new Worker[size];
        for (int i = 0; i < size; i++) {
            Worker worker = workers[i] = new Worker(numbers, seen);
            worker.queue = QueueBuilder
                .builder(sessionOf(i), worker, worker, path + "/entries")
                .lockPath(path + "/taken").putInBackground(false).buildQueue();
        }
        waitForGo();
        inParallel(size, index -> workers[index].queue.start());
        input.readLine();
        dismissed = true;
        inParallel(sessions.length, index -> sessions[index].close());
        for (Worker worker : workers) {
            worker.queue.close();
            worker.closed.countDown();
        }
    }

    PersistentNode join(CuratorFramework session, String name)
        throws Exception {
        PersistentNode member =
            new PersistentNode(session, CreateMode.EPHEMERAL, false,
                               path + "/" + name, name.getBytes());
        member.start();
        member.waitForInitialCreate(1, TimeUnit.HOURS);
        return member;
    }

    void membership() throws Exception {
        PersistentNode[] residents = new PersistentNode[size];
        inParallel(size, index -> {
            residents[index] = join(sessions[2], "resident-" + index);
        });
        BlockingQueue<String> events = new LinkedBlockingQueue<>();
        CuratorCache cache = CuratorCache.build(sessions[1], path);
        cache.listenable().addListener(CuratorCacheListener.builder()
            .forCreates(node -> {
                if (node.getPath().endsWith("/visitor")) {
                    events.add("joined");
                }
            })
            .forDeletes(node -> events.add("left"))
            .forInitialized(() -> events.add("loaded")).build());
        cache.start();
        verify(events.take().equals("loaded"), "the group changed");
        waitForGo();
        while (!stopped()) {
            PersistentNode visitor = join(sessions[0], "visitor");
            verify(events.take().equals("joined"), "a join was not reported");
            visitor.close();
            verify(events.take().equals("left"), "a leave was not reported");
            countOperation();
        }
        cache.close();
        // A PersistentNode that outlives the session retries in a busy loop.
        inParallel(size, index -> residents[index].close());
    }

    void barrier() throws Exception {
        CyclicBarrier allInside = new CyclicBarrier(size);
        AtomicLong entering = new AtomicLong(), leaving = new AtomicLong();
        waitForGo();
        List<Thread> workers = startWorkers(index -> {
            for (long round = 1; !stopped(); round++) {
                DistributedDoubleBarrier barrier = new DistributedDoubleBarrier(
                    sessionOf(index), path + "/" + round, size);
                entering.incrementAndGet();
                barrier.enter();
                verify(entering.get() >= round * size,
                       "a member entered early");
                if (index == 0) {
                    countOperation();
                }
                allInside.await();
                leaving.incrementAndGet();
                barrier.leave();
                verify(leaving.get() >= round * size, "a member left early");
            }
        });
        for (Thread worker : workers) {
            worker.join();
        }
    }

    void run(String recipe, String[] hosts) throws Exception {
        inParallel(sessions.length, index -> {
            // The ensemble tracker could move the session to another server.
            sessions[index] = CuratorFrameworkFactory.builder()
                .connectString(hosts[index % hosts.length])
                .ensembleTracker(false).sessionTimeoutMs(SESSION_TIMEOUT_MS)
                .retryPolicy(new ExponentialBackoffRetry(1000, 3)).build();
            sessions[index].start();
            sessions[index].blockUntilConnected();
        });
        switch (recipe) {
        case "lock": lock(); break;
        case "queue": queue(); break;
        case "workers": workers(); break;
        case "membership": membership(); break;
        case "barrier": barrier(); break;
        default: throw new IllegalArgumentException(recipe);
        }
        inParallel(sessions.length, index -> sessions[index].close());
        System.out.println("done " + total);
    }

    public static void main(String[] hosts) {
        try {
            for (String line; (line = input.readLine()) != null;) {
                String[] words = line.split(" ");
                new CuratorDriver(words).run(words[0], hosts);
            }
        } catch (Throwable error) {
            fail(error);
        }
        System.exit(0);
    }
}
