using System.Text.Json.Nodes;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fetching;

/// <summary>OpSync fills itself from OpSync: headers first, then bodies in any order.</summary>
public sealed class HeadersTests(SharedChains chains)
{
    /// <summary>Blocks are asked for slowly enough that headers, which have a rate of their own, come first.</summary>
    private static readonly string[] Rate = ["--peer-rate", "400"];

    /// <summary>Nothing here says that the anchor is final, so nobody is convicted.</summary>
    [Long]
    [Fact]
    public async Task Lying_source_of_headers_beside_an_honest_one_stops_nothing()
    {
        ServedChain chain = await chains.SmallAsync();
        using TempDirectory temp = new();
        await using Server liar = await Server.StartLyingAsync([.. chain.Names, "--data-dir", chain.DataDir]);

        JsonObject json = (await Opsync.RunAsync([.. chain.Sync(temp["target"]), .. Rate, "--peer", liar.Address]))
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
