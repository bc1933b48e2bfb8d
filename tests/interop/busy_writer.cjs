// The Node.js client of busy_writers.py, which describes the arguments, the
// commands and the requests. The library has no sync, so this client reads the
// parent instead.
const readline = require('readline');
const zookeeper = require('node-zookeeper-client');

const EXPECTED_CODES = [0, -101, -103, -110];
const CONNECTION_LOSS = -4;
let stopped = false;

function open(argument) {
    const [name, host, depth] = argument.split(',');
    const client = zookeeper.createClient(host, {sessionTimeout: 40000});
    client.connect();
    return {stream: name + '.0', client, depth: Number(depth)};
}

function send({client, stream}, root, number, done) {
    const parent = `${root}/${stream}`, contended = `${root}/contended`;
    const counter = String(Math.floor(number / 20) * 15 + 9).padStart(10, '0');
    const next = `${parent}/${number + 1}-${counter}`;
    switch (number % 20) {
    case 9:
        return process.env.READS ? client.getData(next, done) :
            client.remove(next, -1, done);
    case 11:
        return client.create(contended, done);
    case 14:
        return client.setData(contended, Buffer.alloc(0), 0, done);
    case 17:
        return client.remove(contended, -1, done);
    case 19:
        return client.getData(parent, done);
    default:
        return client.create(`${parent}/${number}-`, null,
                             zookeeper.CreateMode.PERSISTENT_SEQUENTIAL, done);
    }
}

function writeUntilStopped(connection, root) {
    let count = 0, failed = false;
    async function worker() {
        while (!stopped && !failed) {
            const number = count++;
            const [error, path] = await new Promise((resolve) => {
                send(connection, root, number, (...result) => resolve(result));
            });
            const code = error ? error.code ?? CONNECTION_LOSS : 0;
            failed ||= !EXPECTED_CODES.includes(code);
            process.stdout.write(`${connection.stream} ${number} ${code} ${
                typeof path === 'string' ? path : '-'}\n`);
        }
    }
    return Promise.all(Array.from({length: connection.depth}, worker));
}

async function waitUntilConnected({client}) {
    while (await new Promise((resolve) => client.exists('/', resolve))) {
        await new Promise((resolve) => setTimeout(resolve, 20));
    }
}

async function main() {
    const connections = process.argv.slice(2).map(open);
    const input = readline.createInterface({input: process.stdin});
    const lines = input[Symbol.asyncIterator]();
    for (;;) {
        await Promise.all(connections.map(waitUntilConnected));
        process.stdout.write('idle\n');
        const root = await lines.next();
        if (root.done) {
            process.exit(0);
        }
        stopped = false;
        const running = connections.map(
            (connection) => writeUntilStopped(connection, root.value));
        await lines.next();
        stopped = true;
        await Promise.all(running);
    }
}

main();
