using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Interop.Ethereum;

/// <summary>ethers and viem read whole chains from <c>opsync up</c>.</summary>
[Full(Part.Interop)]
public sealed class ClientTests
{
    private const int PostsAtOnce = 20;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Ethers_and_viem_read_a_chain_built_by_op_geth()
    {
        PayloadResponseReader reader = new(DevnetChain.Spec);
        JsonNode read = await ReadAsync(DevnetChain.Spec, DevnetChain.Responses().Select(r =>
        {
            Assert.Equal(PayloadFault.None, reader.Read(r.Response, r.Number, out BlockInfo facts));
            return Envelope(reader.Ssz, facts.Version);
        }));
        Assert.Equal((521, 1_168, 1_000), ((int)read["deposits"]!, (int)read["signed"]!, (int)read["largestBatch"]!));
    }

    [Fact]
    public async Task Ethers_and_viem_read_the_sample_chain()
    {
        const int count = 25;
        SampleChain chain = new(new SampleChainOptions());
        JsonNode read = await ReadAsync(chain.Spec, chain.Blocks(count).Select(b => Envelope(b.Ssz, b.Facts.Version)));
        Assert.Equal((count, 59 * count, 1_000), ((int)read["deposits"]!, (int)read["signed"]!, (int)read["largestBatch"]!));
    }

    /// <summary>
    /// Posts a chain's blocks to a service, starting at block 1, and reads them back with the client libraries.
    /// </summary>
    private static async Task<JsonNode> ReadAsync(ChainSpec chain, IEnumerable<string> envelopes)
    {
        string directory = await JsEnvironment.RequireAsync("ethereum");
        using TempDirectory temp = new();
        await File.WriteAllBytesAsync(temp["rollup.json"], RollupConfig.Write(chain), Token);
        await using Service service = await Service.StartAsync(
            "--rollup", temp["rollup.json"], "--data-dir", temp["data"], "--set", "chains[0].trustPosted=true");
        int last = 0;
        foreach (string[] some in envelopes.Chunk(PostsAtOnce))
        {
            string batch = string.Join(
                ',', some.Select(e => $$"""{"jsonrpc":"2.0","id":1,"method":"admin_postUnsafePayload","params":[{{e}}]}"""));
            using HttpResponseMessage response = await service.Http.PostAsync(
                "/rpc", new StringContent($"[{batch}]", Encoding.UTF8, "application/json"), Token);
            JsonArray answers = (await response.Content.ReadFromJsonAsync<JsonArray>(Token))!;
            Assert.All(answers, static a => Assert.True(a!.AsObject().ContainsKey("result"), a.ToJsonString()));
            last += some.Length;
        }

        (int exitCode, string output) = await JsEnvironment.RunAsync(
            "node", ["clients.mjs", $"{service.Address.TrimEnd('/')}/", $"{last}"], directory);
        Assert.True(exitCode == 0, output);
        return JsonNode.Parse(output.Trim().Split('\n')[^1])!;
    }

    private static string Envelope(ReadOnlySpan<byte> ssz, PayloadVersion version)
    {
        ExecutionPayloadView.Read(ssz, version, out ExecutionPayloadView payload);
        ArrayBufferWriter<byte> buffer = new();
        using (Utf8JsonWriter writer = new(buffer)) PayloadJson.WriteEnvelope(writer, payload);
        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }
}
