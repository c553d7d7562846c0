using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Hosting.Configuration;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Backups;

/// <summary>
/// A service holds every kind of data: blocks, a range, a state, receipts, a node with an encrypted secret, a pause and a blocked
/// peer. Its restored copies must respond identically without any data source.
/// </summary>
[Long]
[InProcess]
public sealed class RestoredServiceTests : IAsyncDisposable
{
    private const string Peer = "16Uiu2HAmLhLvBoYaoZfaMUKuibM6ac163GwKY74c5kiSLg5KvLpY";

    private static readonly ChainSpec Chain = RollupFile.Read(DevnetBlocks.Rollup).Chain;
    private static readonly string[] Rollup = ["--rollup", DevnetBlocks.Rollup];

    private readonly TempDirectory _temp = new();
    private readonly ScriptedEngine _engine = new(Chain);
    private string _range = "";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _engine.DisposeAsync();
        _temp.Dispose();
    }

    [Fact]
    public async Task Backup_and_restored_directory_respond_like_the_original_service()
    {
        string[] answers = await FillAsync(["--data-dir", _temp["data"]], async () =>
            (await Opsync.RunAsync("backup", _temp["backup"], "--data-dir", _temp["data"])).ExpectExit(0));
        (await Opsync.RunAsync("restore", _temp["backup"], "--data-dir", _temp["restored"])).ExpectExit(0);
        await AssertSameAsync(answers, "--data-dir", _temp["restored"]);
        await AssertSameAsync(answers, "--data-dir", _temp["backup"]);
    }

    /// <summary>Follows the documented procedure: a database dump plus the identity key.</summary>
    [Full(Part.Program)]
    [Fact]
    public async Task Restored_database_responds_like_the_original_service()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartAsync();
        string first = await server.CreateDatabaseAsync(), second = await server.CreateDatabaseAsync();
        string[] answers = await FillAsync(["--postgres", first], () => server.DumpAsync(first, _temp["dump.sql"]));
        await server.RestoreAsync(second, _temp["dump.sql"]);
        Directory.CreateDirectory(_temp["restored"]);
        File.Copy(_temp["data/identity.key"], _temp["restored/identity.key"]);
        await AssertSameAsync(answers, "--postgres", second, "--data-dir", _temp["restored"]);
    }

    private static byte[] ReceiptsOfLastBlock()
    {
        PayloadResponseReader reader = new(Chain);
        Assert.Equal(PayloadFault.None, reader.Read(DevnetDump.Payload, DevnetBlocks.Last, out BlockInfo facts));
        Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(reader.Ssz, facts.Version, out ExecutionPayloadView view));
        ArrayBufferWriter<byte> json = new();
        using (Utf8JsonWriter writer = new(json)) ReceiptJson.Write(writer, view, Chain, DevnetReceipts.Of(DevnetBlocks.Last)!);
        return json.WrittenSpan.ToArray();
    }

    private static async Task<string> CallAsync(Service service, string method, string parameters)
    {
        using StringContent call = new(
            $$"""{"jsonrpc":"2.0","id":1,"method":"{{method}}","params":{{parameters}}}""", Encoding.UTF8, "application/json");
        using HttpResponseMessage answer = await service.Http.PostAsync("/rpc", call, Token);
        JsonNode body = (await answer.Content.ReadFromJsonAsync<JsonNode>(Token))!;
        Assert.True(body["result"] is not null, body.ToJsonString());
        return body.ToJsonString();
    }

    /// <summary>Runs a service until it holds every kind of data, and copies the data while it runs.</summary>
    /// <returns>The service's responses.</returns>
    private async Task<string[]> FillAsync(string[] store, Func<Task> copy)
    {
        await using RpcEndpoint endpoint = new(DevnetBlocks.ChainId, DevnetBlocks.Find) { Receipts = _ => ReceiptsOfLastBlock() };
        string[] own = store[0] == "--data-dir" ? store : [.. store, "--data-dir", _temp["data"]];
        await using (Service fetching = await Service.StartAsync([.. Rollup, .. own, "--endpoint", $"{endpoint.Url}"]))
        {
            _range = await fetching.PostRangeAsync(1, DevnetBlocks.Last, $"{DevnetBlocks.Ids[DevnetBlocks.Last].Hash}");
            await fetching.UntilAsync(_range, static r => (string?)r["state"] == "complete");
            await fetching.StopAsync();
        }

        (await Opsync.RunAsync(["state", "import", DevnetDump.File, "--block", DevnetBlocks.Anchor, .. Rollup, .. store]))
            .ExpectExit(0);
        await using Service service = await Service.StartAsync([.. Rollup, .. own, "--endpoint", $"{endpoint.Url}"]);
        await File.WriteAllTextAsync(_temp["jwt.hex"], Convert.ToHexStringLower(_engine.JwtSecret), Token);
        string[] there = ["--gateway", service.Address];
        (await Opsync.RunAsync(
            ["nodes", "add", "replica", "--engine", $"{_engine.Url}", "--jwt-secret", _temp["jwt.hex"], .. there])).ExpectExit(0);
        File.Delete(_temp["jwt.hex"]);
        await TestTime.UntilAsync(() => Task.FromResult(_engine.Head), static head => head == DevnetBlocks.Last);
        (await Opsync.RunAsync(["nodes", "pause", "replica", .. there])).ExpectExit(0);
        using HttpResponseMessage blocked = await service.Http.PostAsync($"/v1/peers/{Peer}/block", null, Token);
        blocked.EnsureSuccessStatusCode();
        string[] answers = await AnswersAsync(service);
        await copy();
        return answers;
    }

    private async Task AssertSameAsync(string[] answers, params string[] store)
    {
        await using Service service = await Service.StartAsync([.. Rollup, .. store]);
        Assert.Equal(answers, await AnswersAsync(service));

        // The client accepts blocks only if its secret was restored.
        _engine.Do(static client => client.Restart(lost: 10));
        (await Opsync.RunAsync("nodes", "resume", "replica", "--gateway", service.Address)).ExpectExit(0);
        await TestTime.UntilAsync(() => Task.FromResult(_engine.Head), static head => head == DevnetBlocks.Last);
    }

    private async Task<string[]> AnswersAsync(Service service)
    {
        string last = $"\"0x{DevnetBlocks.Last:x}\"", account = JsonNode.Parse(DevnetDump.Proofs)![0]!["address"]!.ToJsonString();
        return
        [
            await CallAsync(service, "eth_getBlockReceipts", $"[{last}]"),
            await CallAsync(service, "eth_getBlockByNumber", $"[{last},true]"),
            await CallAsync(service, "eth_getProof", $"[{account},[],{last}]"),
            await GetAsync($"/v1/chains/{DevnetBlocks.ChainId}", "islands"),
            await GetAsync($"/v1/ranges/{_range}", "state", "first", "last", "stored"),
            await GetAsync("/v1/nodes/replica", "state", "address", "kind"),
            await GetAsync($"/v1/peers/{Peer}", "state", "bannedUntil"),
        ];

        async Task<string> GetAsync(string path, params string[] members)
        {
            JsonNode report = await service.GetAsync(path);
            Assert.True(members.All(m => report[m] is not null), report.ToJsonString());
            return string.Join(' ', members.Select(m => report[m]!.ToJsonString()));
        }
    }
}
