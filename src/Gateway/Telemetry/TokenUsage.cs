using System.Collections.Concurrent;
using OpSync.Codec.Primitives;

namespace OpSync.Gateway.Telemetry;

/// <summary>Counts this gateway's work for each token name. All callers without a token share the empty name.</summary>
internal sealed class TokenUsage
{
    private readonly ConcurrentDictionary<string, Counters> _byName = [];

    public IEnumerable<KeyValuePair<string, Counters>> All => _byName;

    /// <summary>Returns a name for metrics and logs. Prometheus would drop an empty label.</summary>
    public static string LabelOf(string name) => name.Length > 0 ? Redactor.Redact(name) : "(none)";

    public Counters Of(string name) => _byName.GetOrAdd(name, static _ => new Counters());

    public void Remove(string name) => _byName.TryRemove(name, out _);

    /// <summary>The counters of one name. Thread-safe.</summary>
    internal sealed class Counters
    {
        private long _blocks;
        private long _bytes;
        private long _refusals;

        public long Blocks => Interlocked.Read(ref _blocks);

        public long Bytes => Interlocked.Read(ref _bytes);

        public long Refusals => Interlocked.Read(ref _refusals);

        /// <summary>Counts one block.</summary>
        public void CountSent(long bytes)
        {
            Interlocked.Increment(ref _blocks);
            CountBytes(bytes);
        }

        /// <summary>Counts a part of a block.</summary>
        public void CountBytes(long bytes) => Interlocked.Add(ref _bytes, bytes);

        public void CountRefusal() => Interlocked.Increment(ref _refusals);
    }
}
