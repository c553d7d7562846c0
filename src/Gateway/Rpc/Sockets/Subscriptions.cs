using System.Buffers;
using System.Net.WebSockets;
using System.Text;
using Microsoft.Extensions.Logging;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Rpc.Logs;

namespace OpSync.Gateway.Rpc.Sockets;

/// <summary>The subscriptions of one WebSocket. Thread-safe.</summary>
/// <param name="countMax">Maximum number of subscriptions.</param>
internal sealed class Subscriptions(
    HeadFeeds feeds, SocketWriter writer, int countMax, TimeProvider time, ILogger log) : IAsyncDisposable
{
    private const string Missed = "missed logs cannot be recovered: subscribe again";

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Subscription> _open = [];
    private int _count;   // includes those being opened

    private static readonly TimeSpan LogsRetryDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// Subscribes to a chain's new heads or logs. Notifications begin only after <see cref="Start"/>, because the client must
    /// receive the ID first.
    /// </summary>
    /// <returns>The subscription ID, or null if the limit is reached.</returns>
    public async Task<string?> AddAsync(GatewayChain chain, LogTail? logs = null)
    {
        lock (_lock)
        {
            if (_count >= countMax) return null;
            _count++;
        }

        try
        {
            HeadFeed feed = await feeds.EnterAsync(chain);
            string id = SecretId.New();
            lock (_lock) _open.Add(id, new Subscription(id, chain.ChainId, feed, logs));
            return id;
        }
        catch
        {
            lock (_lock) _count--;
            throw;
        }
    }

    /// <summary>Starts the subscriptions whose IDs have been sent.</summary>
    public void Start(IEnumerable<string> ids)
    {
        lock (_lock)
        {
            foreach (string id in ids)
            {
                if (_open.TryGetValue(id, out Subscription? one)) one.Sending ??= SendAsync(one);
            }
        }
    }

    /// <summary>Ends a subscription. No notifications are sent after this returns.</summary>
    /// <returns>False if the ID is unknown.</returns>
    public async Task<bool> RemoveAsync(string id)
    {
        Subscription? one;
        lock (_lock)
        {
            if (!_open.Remove(id, out one)) return false;
            _count--;
        }

        await EndAsync(one);
        return true;
    }

    public async ValueTask DisposeAsync()
    {
        Subscription[] all;
        lock (_lock)
        {
            all = [.. _open.Values];
            _open.Clear();
        }

        foreach (Subscription one in all) await EndAsync(one);
    }

    private static async Task EndAsync(Subscription one)
    {
        await one.End.CancelAsync();
        if (one.Sending is not null) await one.Sending;
        one.Feed.Leave();
        one.End.Dispose();
    }

    private async Task SendAsync(Subscription one)
    {
        byte[] start = Encoding.ASCII.GetBytes(
            $"{{\"jsonrpc\":\"2.0\",\"method\":\"eth_subscription\",\"params\":{{\"subscription\":\"{one.Id}\",\"result\":");
        ArrayBufferWriter<byte> message = new();
        try
        {
            while (!one.End.IsCancellationRequested)
            {
                Task changed = one.Feed.Log.Changed;
                if (await ReadAsync(one) is not { } chunk)
                {
                    await changed.WaitAsync(one.End.Token);
                    continue;
                }

                if (chunk.IsLost)
                {
                    await writer.CloseAsync(
                        WebSocketCloseStatus.PolicyViolation,
                        one.IsOfLogs ? Missed : $"more than {one.Feed.Log.KeysMax} new heads were waiting to be read");
                    return;
                }

                if (chunk.Items is null)
                {
                    // Retry indefinitely: a client that had to resubscribe would miss the logs in between.
                    await Task.Delay(LogsRetryDelay, time, one.End.Token);
                    continue;
                }

                foreach (byte[] item in chunk.Items)
                {
                    message.ResetWrittenCount();
                    message.Write(start);
                    message.Write(item);
                    message.Write("}}"u8);
                    await writer.SendAsync(message.WrittenMemory, one.End.Token);
                }
            }
        }
        catch (Exception e) when (SocketWriter.IsEnd(e))
        {
            // The subscription or connection has ended. The receive loop handles connection failures.
        }
    }

    /// <summary>
    /// Reads the next chunk. Catches store failures here, because they throw the same exceptions as a lost connection.
    /// </summary>
    private async Task<SubscriptionChunk?> ReadAsync(Subscription one)
    {
        try
        {
            SubscriptionChunk? chunk = await one.Heads.NextAsync();
            one.HasFailed = false;
            return chunk;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (!one.HasFailed && !one.End.IsCancellationRequested) RpcLog.HeadsFailed(log, one.ChainId, e);
            one.HasFailed = true;
            return SubscriptionChunk.Unavailable;
        }
    }

    private sealed class Subscription(string id, ulong chainId, HeadFeed feed, LogTail? logs)
    {
        public HeadReader Heads { get; } = new(feed, logs, static head => head.Json);

        public bool IsOfLogs => logs is not null;

        public string Id => id;

        public ulong ChainId => chainId;

        public HeadFeed Feed => feed;

        /// <summary>True if the current read failure has been logged.</summary>
        public bool HasFailed { get; set; }

        public CancellationTokenSource End { get; } = new();

        public Task? Sending { get; set; }
    }
}
