using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Gateway.Rpc.Tests.Kit;
using OpSync.Gateway.Security;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests;

/// <summary>Request memory is limited per caller.</summary>
[Long]
public sealed class MemoryTests
{
    private static readonly IPAddress Greedy = IPAddress.Parse("10.0.0.1"), s_modest = IPAddress.Parse("10.0.0.2");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Caller_that_reads_no_responses_exhausts_only_its_own_budget(bool isBatch)
    {
        RealBlock block = RealBlock.Load("op-sepolia-26207962");
        RpcLimits limits =
            new() { AnswersBytesMax = 2 << 20, CallerAnswersBytesMax = 1 << 20, QueueTimeout = TimeSpan.FromSeconds(2) };
        await using RpcHost host = await RpcHost.StartAsync(
            new GatewaySettings { Chains = [RpcHost.Chain(block.Chain) with { TrustPostedBlocks = true }], RpcLimits = limits });
        await host.ResultAsync(
            block.Chain.ChainId, "admin_postUnsafePayload",
            $"[{block.Json.GetProperty("executionPayloadEnvelope").GetRawText()}]", RpcHost.AdminToken);
        string one = $$"""{"jsonrpc":"2.0","id":1,"method":"eth_getBlockByNumber","params":["0x{{block.Number:x}}",true]}""";
        string body = isBatch ? $"[{one},{one}]" : one;

        using Gate gate = new();
        List<Answer> stuck =
            [.. Enumerable.Range(0, 32).Select(_ => new Answer(host, block.Chain.ChainId, Greedy, body, gate))];
        Answer other = new(host, block.Chain.ChainId, s_modest, body);
        await other.Done;

        Assert.Equal(isBatch ? 2 : 1, Results(other));

        // Every response has started. Those that reserved memory stay within the limit, and the others get an error.
        foreach (Answer answer in stuck) await answer.Begun;
        Assert.InRange(stuck.Count(s => s.BeginsWithResult), 1, (int)(limits.CallerAnswersBytesMax / (128 << 10)));
        gate.Open();
        foreach (Answer answer in stuck) await answer.Done;
        Assert.Contains(stuck, s => s.Text.Contains("-32005", StringComparison.Ordinal));
        Assert.All(stuck, s => Assert.NotNull(JsonNode.Parse(s.Text)));

        // All memory was released, so the greedy caller is served again.
        Answer again = new(host, block.Chain.ChainId, Greedy, body);
        await again.Done;
        Assert.Equal(isBatch ? 2 : 1, Results(again));
    }

    [Fact]
    public async Task Unfinished_request_bodies_block_neither_the_callers_small_requests_nor_other_callers()
    {
        RpcLimits limits =
            new() { BodiesBytesMax = 256 << 10, CallerBodiesBytesMax = 128 << 10, BodyTimeout = TimeSpan.FromSeconds(3) };
        await using RpcHost host = await RpcHost.StartAsync(
            Samples.Settings(limits: limits), configure: static services => services.AddSingleton(TimeProvider.System));
        const string call = """{"jsonrpc":"2.0","id":1,"method":"eth_chainId"}""";
        string padded = call + new string(' ', 60_000);
        Answer[] slow =
            [.. Enumerable.Range(0, 16).Select(_ => new Answer(host, Samples.ChainId, Greedy, padded, endless: true))];

        Answer own = new(host, Samples.ChainId, Greedy, call), other = new(host, Samples.ChainId, s_modest, padded);
        await Task.WhenAll(own.Done, other.Done);
        foreach (Answer answer in slow) await answer.Done;

        Assert.Equal((200, 200), (own.Status, other.Status));
        Assert.InRange(slow.Count(s => s.Status == 408), 1, 8);   // 16 to 64 KiB each; rejected requests released their memory
        Assert.All(slow, s => Assert.True(s.Status is 408 or 503));
        Answer again = new(host, Samples.ChainId, Greedy, padded);
        await again.Done;
        Assert.Equal(200, again.Status);
    }

    [Fact]
    public async Task Request_with_too_many_JSON_values_is_rejected()
    {
        await using RpcHost host = await RpcHost.StartAsync(Samples.Settings(limits: new RpcLimits { TokensMax = 1_000 }));
        (_, string body) = await host.SendAsync(Samples.ChainId, $"[{string.Join(',', Enumerable.Repeat("1", 1_000))}]");
        Assert.Equal(-32600, (int)JsonNode.Parse(body)!["error"]!["code"]!);
        Assert.Contains("1000 JSON tokens", body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(100)]
    [InlineData(9_000)]
    [InlineData(200_000)]
    public async Task Response_buffer_over_budget_reports_the_required_size_and_succeeds_once_it_is_reserved(int length)
    {
        CallerBudget budget = new(2 << 20, 2 << 20);
        Caller caller = new(1);
        Assert.True(budget.TryTake(caller, 2 << 20));   // another request of the same caller
        using MemoryStream target = new();
        using (ResponseBuffer answer = new(budget, caller, 1 << 20, target))
        {
            Write(answer, "[");
            WriteJson(answer, length);
            if (length > BudgetedBuffer.UnbudgetedBytes)
            {
                Assert.Equal(length + 3, answer.RequiredBytes);
                answer.Truncate(1);
                ValueTask<bool> room = answer.ReserveAsync(length + 3, TestTime.Max, TimeProvider.System, Token);
                Assert.False(room.IsCompleted);
                budget.Return(caller, 1 << 20);
                Assert.True(await room);
                WriteJson(answer, length);
            }

            Assert.Equal(0, answer.RequiredBytes);
            Write(answer, "]");
            Assert.Equal(length + 4, answer.Length);
            await answer.SendAsync(Token);
            Assert.Equal((1 << 20) - length - 4, answer.RemainingBytes);
        }

        Assert.Equal("[\"" + new string('x', length) + "\"]", Encoding.UTF8.GetString(target.ToArray()));
        Assert.Equal(length > BudgetedBuffer.UnbudgetedBytes ? 1 << 20 : 2 << 20, budget.Used);
    }

    private static int Results(Answer answer) => answer.Text.Split("\"result\":{").Length - 1;

    private static void Write(ResponseBuffer answer, string text)
    {
        int written = Encoding.UTF8.GetBytes(text, answer.GetSpan(text.Length));
        answer.Advance(written);
    }

    private static void WriteJson(ResponseBuffer answer, int length)
    {
        using Utf8JsonWriter writer = new(answer);
        writer.WriteStringValue(new string('x', length));
    }

    /// <summary>Closed until it is opened.</summary>
    private sealed class Gate : IDisposable
    {
        private readonly CancellationTokenSource _opened = new();

        public void Open() => _opened.Cancel();

        public async Task WaitAsync()
        {
            TaskCompletionSource opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
            await using CancellationTokenRegistration registration = _opened.Token.Register(() => opened.TrySetResult());
            await opened.Task.WaitAsync(Token);
        }

        public void Dispose() => _opened.Dispose();
    }

    /// <summary>A request from a given address that reads its response only after a gate opens.</summary>
    private sealed class Answer
    {
        private readonly DefaultHttpContext _context = new();
        private readonly Taker _target;

        public Answer(RpcHost host, ulong chainId, IPAddress from, string body, Gate? gate = null, bool endless = false)
        {
            _target = new Taker(gate);
            _context.RequestServices = host.Services;
            _context.Connection.RemoteIpAddress = from;
            _context.Request.Method = "POST";
            _context.Request.ContentType = "application/json";
            _context.Request.Body = endless ? new Endless(body) : new MemoryStream(Encoding.UTF8.GetBytes(body));
            _context.Response.Body = _target;
            Done = Task.Run(
                () => host.Services.GetRequiredService<RpcEndpoint>().HandleAsync(_context, RpcHost.NameOf(chainId)), Token);
        }

        public Task Done { get; }

        /// <summary>Completes when the server starts writing the response.</summary>
        public Task Begun => _target.Begun.Task.WaitAsync(Token);

        /// <summary>Whether the first write contains a block or the start of one.</summary>
        public bool BeginsWithResult => _target.First.Contains("\"result\":{", StringComparison.Ordinal);

        public int Status => _context.Response.StatusCode;

        public string Text => Encoding.UTF8.GetString(_target.ToArray());
    }

    private sealed class Taker(Gate? gate) : MemoryStream
    {
        public TaskCompletionSource Begun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public string First { get; private set; } = "";

        public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (First.Length == 0) First = Encoding.UTF8.GetString(buffer.Span);
            Begun.TrySetResult();
            if (gate is not null) await gate.WaitAsync();
            Write(buffer.Span);
        }
    }

    /// <summary>A request body that never ends.</summary>
    private sealed class Endless(string text) : MemoryStream(Encoding.UTF8.GetBytes(text))
    {
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            int read = Read(buffer.Span);
            if (read == 0 && !buffer.IsEmpty) await Task.Delay(Timeout.Infinite, cancellationToken);
            return read;
        }
    }
}
