using System.Text.Json.Nodes;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fetching;

/// <summary>OpSync syncs from another OpSync: headers first, then bodies in any order.</summary>
public sealed class HeadersTests(SharedChains chains)
{
    /// <summary>A block rate low enough that headers, which have their own rate limit, arrive first.</summary>
    private static readonly string[] Rate = ["--peer-rate", "400"];

    /// <summary>The anchor is not known to be finalized, so no peer is penalized.</summary>
    [Long]
    [Fact]
    public async Task Sync_completes_with_one_malicious_and_one_honest_header_source()
    {
        ServedChain chain = await chains.SmallAsync();
        using TempDirectory temp = new();
        await using Server malicious = await Server.StartLyingAsync([.. chain.Names, "--data-dir", chain.DataDir]);

        JsonObject json = (await Opsync.RunAsync([.. chain.Sync(temp["target"]), .. Rate, "--peer", malicious.Address]))
            .ExpectExit(0).Json;

        Assert.True((long)json["headersLinked"]! > 0, json.ToJsonString());
        Assert.All(json["peers"]!.AsArray(), static p => Assert.Equal((0L, 0L), ((long)p!["rejected"]!, (long)p["malformed"]!)));
        await CheckAsync(chain, temp["target"], json);
    }

    private static async Task CheckAsync(ServedChain chain, string target, JsonObject json)
    {
        Assert.Equal(("complete", chain.Last), ((string?)json["result"], (ulong)json["stored"]!));
        Opsync.Result verified = await Opsync.RunAsync(
            ["blocks", "verify", .. chain.Names, "--data-dir", target, "--anchor", chain.Anchor, "--json"]);
        Assert.Equal(chain.Last, (ulong)verified.ExpectExit(0).Json["verified"]!);
    }
}
