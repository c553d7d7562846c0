using System.Text.Json;

namespace OpSync.Client.Tests;

/// <summary>Lines of a stream. A branch is named by a hexadecimal digit, which is also the first of its hashes.</summary>
internal static class Records
{
    public static string Hash(int number, char branch = 'a') => $"0x{branch}{number:x63}";

    public static string Block(int number, char branch = 'a', char? parentBranch = null, string transaction = "0x7e") => Line(new
    {
        type = "block",
        block = new
        {
            executionPayload = new
            {
                blockNumber = $"0x{number:x}",
                blockHash = Hash(number, branch),
                parentHash = Hash(number - 1, parentBranch ?? branch),
                transactions = new[] { transaction },
            },
        },
    });

    public static string Header(int number) =>
        Line(new { type = "block", block = new { number, hash = Hash(number), parentHash = Hash(number - 1) } });

    /// <summary>Returns a header with further members, such as <c>"logs":[]</c>.</summary>
    public static string Header(int number, string members) => $"{Header(number)[..^1]},{members}}}";

    public static string Heads(int? safe = null, int? finalized = null, bool caughtUp = false, char branch = 'a') =>
        Line(new { type = "heads", safe = Head(safe, branch), finalized = Head(finalized, branch), caughtUp });

    public static string Reorg(int number, char branch = 'a') =>
        Line(new { type = "reorg", number, hash = Hash(number, branch) });

    public static string End(int number, char branch = 'a') => Line(new { type = "end", number, hash = Hash(number, branch) });

    /// <param name="head">Null for a gateway of 0.8.0.</param>
    public static string Progress(int? next, int? to, string? waitsFor = null, string? head = "unsafe") => head is null
        ? Line(new { type = "progress", next, to, waitsFor })
        : Line(new { type = "progress", next, to, head, waitsFor });

    public static string Error(string code, bool retry) => Line(new { type = "error", problem = Problem(503, code, retry) });

    /// <summary>Returns a whole response with an error status.</summary>
    public static string Refusal(int status, string code, bool? retry, string headers = "") =>
        ScriptedGateway.Response(status, "application/problem+json", Line(Problem(status, code, retry)), headers);

    private static object? Head(int? number, char branch) =>
        number is null ? null : new { number, hash = Hash(number.Value, branch) };

    private static object Problem(int status, string code, bool? retry) =>
        new { status, code, detail = $"Text of {code}.", retry };

    private static string Line(object record) => JsonSerializer.Serialize(record);
}
