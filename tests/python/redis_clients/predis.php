<?php
// Reads from a replica and writes through Predis in Sentinel mode; see ../redis_failover.py.
require 'Predis/Autoloader.php';
Predis\Autoloader::register();

$parameters = ['timeout' => 3, 'read_write_timeout' => 3];
if ($password = getenv('PASSWORD')) {
    $parameters += ['password' => $password, 'scheme' => 'tls', 'ssl' => ['cafile' => getenv('CA')]];
}
// Predis 1 drops the password of a sentinel that is given as an array or a URI.
$sentinels = [];
foreach (explode(',', getenv('NODES')) as $node) {
    [$host, $port] = explode(':', $node);
    $sentinels[] = new Predis\Connection\Parameters(compact('host', 'port') + $parameters);
}
$options = ['replication' => 'sentinel', 'service' => 'parley', 'parameters' => $parameters];

// Each round has a new client, as each request has in PHP. Its first read goes to a replica.
for ($n = 0;; ++$n) {
    try {
        $client = new Predis\Client($sentinels, $options);
        $client->get('predis-sentinel:0');
        $outcome = $client->set("predis-sentinel:$n", $n);
    } catch (Predis\PredisException $error) {
        $outcome = strtr($error->getMessage(), "\n", ' ');
    }
    echo "predis-sentinel $n $outcome\n";
    usleep(200000);
}
