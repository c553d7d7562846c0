using System.Net;
using System.Text;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Fetching;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Modules.Heads.Polling;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.SiloKit;
using OpSync.Sync.Chains;
using OpSync.Sync.Peers;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Http;

/// <summary>Any endpoint response yields a result instead of an exception, and uses no more memory than it reserves.</summary>
public sealed class UntrustedJsonDocumentTests : HttpMessageHandler, IReadBudget
{
    private string _answer = "";
    private long _paid;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(@"""a\ud83d""", "a\uFFFD")]
    [InlineData(@"""\udc4b\ud83d\ud83d\udc4b\ud83d""", "\uFFFD\uFFFD\U0001F44B\uFFFD")]
    [InlineData(@"""\\ud83d\\\udc4b\""""", "\\ud83d\\\uFFFD\"")]
    [InlineData("\uFEFF\"b\"", "b")]
    public async Task Lone_surrogates_are_replaced_and_a_byte_order_mark_is_skipped(string json, string expected)
    {
        using UntrustedJsonDocument read = await ReadAsync(Encoding.UTF8.GetBytes(json), 1_000);
        Assert.Equal(expected, read.Root.GetString());
    }

    [Fact]
    public async Task Invalid_UTF8_bytes_are_replaced()
    {
        using UntrustedJsonDocument read = await ReadAsync([(byte)'"', 0xF0, 0x9F, 0x91, .. "\u00e4"u8, 0xFF, (byte)'"'], 1_000);
        Assert.Equal("???\u00e4?", read.Root.GetString());
    }

    [Fact]
    public async Task Response_reserves_memory_for_its_parsed_document()
    {
        byte[] zeros = Encoding.ASCII.GetBytes($"[{string.Join(',', Enumerable.Repeat(0, 100_000))}]");
        await Assert.ThrowsAsync<UntrustedJsonDocument.TooLargeException>(() => ReadAsync(zeros, 1_000_000));
        Assert.InRange(_paid, 1, 2_000_000);
        _paid = 0;
        (await ReadAsync(zeros, 2_000_000)).Dispose();
        Assert.InRange(_paid, 1_400_000, 1_500_000);
        await Assert.ThrowsAsync<UntrustedJsonDocument.TooLargeException>(() => ReadAsync(zeros, zeros.Length - 1));
    }

    /// <summary>Replaces each value of each valid response with values of every type.</summary>
    [Fact]
    public async Task Source_poll_and_signer_read_do_not_throw_on_mutated_JSON_responses()
    {
        string hash = $"\"0x{new string('1', 64)}\"";
        string l1 = $$"""{"hash":{{hash}},"number":7,"parentHash":{{hash}},"timestamp":7}""";
        string l2 = $$"""{"hash":{{hash}},"number":7,"parentHash":{{hash}},"timestamp":7,"l1origin":{{l1}},"sequenceNumber":0}""";
        string status = $$"""{"current_l1":{{l1}},"head_l1":{{l1}},"unsafe_l2":{{l2}},"safe_l2":{{l2}},"finalized_l2":{{l2}}}""";
        string block = $$"""{"hash":{{hash}},"number":"0x7","parentHash":{{hash}},"timestamp":"0x7"}""";
        using JsonRpcClient rpc = new(TimeProvider.System, handler: this);
        Uri url = new("http://source.example");
        await TryAsync(Whole(status), () => Poll(SourceKind.OpNode).PollAsync(Token));
        await TryAsync(Whole(block), () => Poll(SourceKind.Execution).PollAsync(Token));
        await TryAsync(Whole(hash), () => L1SignerReader.ReadAsync(rpc, url, default, TimeProvider.System, Token));
        await TryAsync(Whole(block), () => L1SignerReader.ReadAsync(rpc, url, default, TimeProvider.System, Token));
        await TryAsync(
            """{"jsonrpc":"2.0","id":1,"error":{"code":-32005,"message":"slow down","data":{"see":"url"}}}""",
            () => Poll(SourceKind.OpNode).PollAsync(Token));

        TrustedSourceClient Poll(SourceKind kind) => new(
            rpc, new SourceEndpoint(url, kind, []), new ReloadableOptions<ChainSpec>(Networks.OpMainnet),
            TimeProvider.System, url);
    }

    [Long]
    [Fact]
    public async Task Ancestors_and_headers_requests_do_not_throw_on_mutated_block_JSON()
    {
        using JsonRpcClient rpc = new(TimeProvider.System, handler: this);
        BlockEndpoint endpoint = new(new Uri("http://source.example"), PeerPreference.Usual, []);
        byte[] rollup = await File.ReadAllBytesAsync(DevnetBlocks.Rollup, Token);
        Assert.True(RollupConfig.TryRead(rollup, out ChainSpec? chain, out string? error), error);
        string block = Encoding.UTF8.GetString(DevnetBlocks.Find("0x7")!);
        Hash32 hash = DevnetBlocks.Ids[7].Hash;
        await TryAsync(Whole(block), () => NewClient().QueryAsync(new GetAncestorsRequest(hash, null, 1), this, Token));

        RpcSyncClient NewClient() => new(
            rpc, endpoint, new ReloadableOptions<ChainSpec>(chain), new RpcEndpointLimits(), TimeProvider.System);
    }

    public ValueTask ExtendAsync(int moreBytes, CancellationToken cancellationToken)
    {
        _paid += moreBytes;
        return ValueTask.CompletedTask;
    }

    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
        Task.FromResult(new HttpResponseMessage(HttpStatusCode.OK) { Content = new StringContent(_answer) });

    private static string Whole(string result) => $$"""{"jsonrpc":"2.0","id":1,"result":{{result}}}""";

    private async Task TryAsync(string good, Func<Task> ask)
    {
        foreach (string answer in JsonMutations.Variants(good))
        {
            _answer = answer;
            Exception? thrown = await Record.ExceptionAsync(ask);
            Assert.True(thrown is null, $"{answer[..Math.Min(answer.Length, 2_000)]}: {thrown}");
        }
    }

    private Task<UntrustedJsonDocument> ReadAsync(byte[] text, int bytesMax) =>
        UntrustedJsonDocument.ReadAsync(new MemoryStream(text), bytesMax, this, Token);
}
