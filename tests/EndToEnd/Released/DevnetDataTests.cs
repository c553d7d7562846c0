using System.Text.Json.Nodes;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Released;

/// <summary>Receipts and state that a release stored are still served. The service has no endpoint to fetch them from.</summary>
[Long]
[InProcess]
public sealed class DevnetDataTests : IDisposable
{
    private static readonly ReleasedFiles Released = ReleasedFiles.Of("3a1ee15b");

    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Receipts_and_state_in_the_data_directory_of_a_released_version_are_still_served()
    {
        await Released.ExtractAsync("devnet.tar.gz", _temp["data"], Token);

        await AssertRecordedResponsesAsync();
    }

    [Fact]
    public async Task Receipts_and_state_in_the_database_of_a_released_version_are_still_served()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartAsync();
        string database = await server.CreateDatabaseAsync();
        await Released.UnpackAsync("devnet.sql.gz", _temp["devnet.sql"], Token);
        await server.RestoreAsync(database, _temp["devnet.sql"]);

        await AssertRecordedResponsesAsync("--postgres", database);
    }

    private async Task AssertRecordedResponsesAsync(params string[] store)
    {
        await using Service service =
            await Service.StartAsync(["--rollup", DevnetBlocks.Rollup, "--data-dir", _temp["data"], .. store]);
        foreach (JsonNode? call in (await Released.AnswersAsync("devnet.json", Token)).AsArray())
        {
            JsonObject request = new()
            {
                ["jsonrpc"] = "2.0",
                ["id"] = 1,
                ["method"] = call!["method"]!.DeepClone(),
                ["params"] = call["params"]!.DeepClone(),
            };
            using HttpResponseMessage response = await service.Http.PostAsJsonAsync("/rpc", request, Token);
            JsonNode body = (await response.Content.ReadFromJsonAsync<JsonNode>(Token))!;
            Assert.True(JsonNode.DeepEquals(call["result"], body["result"]), $"{call["method"]} returned {body.ToJsonString()}");
        }
    }
}
