using System.Net.WebSockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Rpc.Sockets;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Rpc.Sockets;

/// <summary>WebSockets whose other end does not read.</summary>
public sealed class SlowReaderTests
{
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task Subscriber_with_too_many_unread_heads_is_closed_with_the_reason()
    {
        FakeChainTip tip = new();
        tip.Grow(1, 1);
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: tip.Over);
        HeadFeeds feeds = gateway.Services.GetRequiredService<HeadFeeds>();
        GatewayChain chain = new(TestGateway.ChainName, TestChain.Right.Spec);
        using StuckSocket socket = new();
        using SocketWriter writer = new(socket, WriteTimeout, TimeProvider.System);
        await using Subscriptions subscriptions = new(feeds, writer, countMax: 1, TimeProvider.System, NullLogger.Instance);
        subscriptions.Start([(await subscriptions.AddAsync(chain))!]);

        HeadFeed feed = await feeds.EnterAsync(chain);
        for (ulong last = 2; last <= 700; last += 200)
        {
            tip.Grow(last == 2 ? 2 : last - 199, last);
            await SiloWorld.UntilAsync(
                () => Task.FromResult(feed.Log.Last == (long)last - 1),
                () => $"{feed.Log.Last} heads were published, not {last - 1}.");
            if (last == 2) await socket.Stuck;
        }

        socket.Release();
        Assert.Equal(
            (WebSocketCloseStatus.PolicyViolation, "more than 512 new heads were waiting to be read"), await socket.Closed);
        feed.Leave();
    }

    [Fact]
    public async Task WebSocket_send_to_a_client_that_does_not_read_times_out()
    {
        FakeTime time = new();
        using StuckSocket socket = new();
        using SocketWriter writer = new(socket, WriteTimeout, time);
        Task sending = writer.SendAsync("{}"u8.ToArray());
        await socket.Stuck;
        time.Advance(WriteTimeout);
        Assert.True(SocketWriter.IsEnd(await Assert.ThrowsAnyAsync<Exception>(() => sending)));
    }

    /// <summary>A WebSocket whose sends block until it is released.</summary>
    private sealed class StuckSocket : WebSocket
    {
        private readonly TaskCompletionSource _stuck = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource _release = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource<(WebSocketCloseStatus, string?)> _closed =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Completes when a send is blocked.</summary>
        public Task Stuck => _stuck.Task;

        /// <summary>The close status and description.</summary>
        public Task<(WebSocketCloseStatus Status, string? Why)> Closed => _closed.Task;

        public override WebSocketCloseStatus? CloseStatus => null;

        public override string? CloseStatusDescription => null;

        public override string? SubProtocol => null;

        public override WebSocketState State => WebSocketState.Open;

        public void Release() => _release.SetResult();

        public override async Task SendAsync(
            ArraySegment<byte> buffer, WebSocketMessageType messageType, bool endOfMessage, CancellationToken cancellationToken)
        {
            _stuck.TrySetResult();
            await _release.Task.WaitAsync(cancellationToken);
        }

        public override Task CloseOutputAsync(
            WebSocketCloseStatus closeStatus, string? statusDescription, CancellationToken cancellationToken)
        {
            _closed.SetResult((closeStatus, statusDescription));
            return Task.CompletedTask;
        }

        public override Task CloseAsync(
            WebSocketCloseStatus closeStatus, string? statusDescription, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public override Task<WebSocketReceiveResult> ReceiveAsync(
            ArraySegment<byte> buffer, CancellationToken cancellationToken) => throw new NotSupportedException();

        public override void Abort()
        {
        }

        public override void Dispose()
        {
        }
    }
}
