// Holds the lock PATH with node-zookeeper-client. For tests/bench/guard.py: see
// holders.py. That client has no recipes; the first node in the line holds.
const fs = require('fs');
const zookeeper = require('node-zookeeper-client');

const client = zookeeper.createClient(process.env.CORRAL_SERVERS,
                                      {sessionTimeout: 30000});
client.connect();
client.create(process.argv[2] + '/node-lock-', null,
              zookeeper.CreateMode.EPHEMERAL_SEQUENTIAL, (error) => {
    if (error) {
        throw error;
    }
    fs.writeSync(1, 'held\n');
});
process.stdin.on('end', () => process.exit(0));
process.stdin.on('data', () => {
    const taken = [];
    for (;;) {
        taken.push(Buffer.alloc(1 << 20, 1));
    }
});
