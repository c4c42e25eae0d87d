# Writes through redis-rb in Sentinel mode, at the master and a replica; see ../redis_failover.py.
require "redis"

password = ENV["PASSWORD"]
sentinels = ENV["NODES"].split(",").map do |node|
  host, port = node.split(":")
  { host: host, port: Integer(port), password: password }
end
options = { timeout: 3, reconnect_attempts: 10, reconnect_delay: 0.5, sentinels: sentinels }
options.update(password: password, ssl: true, ssl_params: { ca_file: ENV["CA"] }) if password

writers = { "redis-rb-sentinel" => :master, "redis-rb-replica" => :slave }.map do |name, role|
  Thread.new do
    redis = Redis.new(host: "parley", role: role, **options)
    0.step do |n|
      outcome = begin
        redis.set("#{name}:#{n}", n)
      rescue StandardError => e
        e.inspect
      end
      $stdout.syswrite("#{name} #{n} #{outcome}\n")
      sleep 0.2
    end
  end
end
writers.each(&:join)
