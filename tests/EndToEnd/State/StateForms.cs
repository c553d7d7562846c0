using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.TestKit;

namespace OpSync.EndToEnd.State;

/// <summary>The recorded dump in the output formats of other commands.</summary>
internal static class StateForms
{
    private const string GethLog = "INFO [12-21|00:14:22.975] State dumping in progress   at=0x12 accounts=7 elapsed=8s\n";
    private const string RethLog = "\u001b[2m2026-12-21T00:14:22.975797Z\u001b[0m \u001b[32m INFO\u001b[0m Opening storage\n";

    private static IEnumerable<JsonObject> Accounts =>
        DevnetDump.Text.TrimEnd().Split('\n').Skip(1).Select(static l => JsonNode.Parse(l)!.AsObject());

    /// <summary>Output of <c>geth dump</c>, interleaved with its log.</summary>
    public static string Logged => GethLog + DevnetDump.Text.Replace("\n", "\n" + GethLog, StringComparison.Ordinal);

    /// <summary>Output of <c>geth snapshot dump</c>: no addresses, slots keyed by hash, and values in trie encoding.</summary>
    public static string Snapshot
    {
        get
        {
            StringBuilder lines = new(DevnetDump.Text.Split('\n')[0] + "\n");
            byte[] leaf = new byte[StorageValue.SizeMax];
            foreach (JsonObject account in Accounts)
            {
                account.Remove("address");
                if (account["storage"] is not null)
                {
                    account["storage"] = new JsonObject(Slots(account).Select(s => KeyValuePair.Create(
                        $"{s.Key}", (JsonNode?)Convert.ToHexStringLower(leaf.AsSpan(0, StorageValue.Write(s.Value, leaf))))));
                }

                JsonNode key = account["key"]!.DeepClone();
                account.Remove("key");
                account["key"] = key;   // after the storage
                lines.Append(account.ToJsonString()).Append('\n');
            }

            return lines.ToString();
        }
    }

    /// <summary>Output of <c>op-reth db list --json</c> for the tables HashedAccounts, HashedStorages and Bytecodes.</summary>
    public static string[] Tables
    {
        get
        {
            JsonArray accounts = [], slots = [];
            SortedDictionary<string, JsonNode> codes = new(StringComparer.Ordinal);
            foreach (JsonObject account in Accounts)
            {
                string key = (string)account["key"]!;
                string? code = (string?)account["code"];
                BigInteger balance = BigInteger.Parse((string)account["balance"]!, CultureInfo.InvariantCulture);
                accounts.Add(new JsonArray(key, new JsonObject
                {
                    ["nonce"] = account["nonce"]!.DeepClone(),
                    ["balance"] = "0x" + balance.ToString("x", CultureInfo.InvariantCulture),
                    ["bytecode_hash"] = code is null ? null : account["codeHash"]!.DeepClone(),
                }));
                foreach ((Hash32 slot, UInt256 value) in Slots(account))
                    slots.Add(new JsonArray(key, new JsonObject { ["key"] = $"{slot}", ["value"] = Hex(value) }));
                if (code is null) continue;
                codes[(string)account["codeHash"]!] = new JsonObject
                {
                    ["LegacyAnalyzed"] = new JsonObject
                    {
                        ["bytecode"] = code + new string('0', 66),
                        ["original_len"] = (code.Length - 2) / 2,
                        ["jump_table"] = new JsonObject { ["bits"] = 97, ["data"] = new JsonArray(0, 16) },
                    },
                };
            }

            JsonArray all = [.. codes.Select(static c => new JsonArray(c.Key, c.Value))];
            return
            [
                .. new[] { accounts, slots, all }.Select(
                    static t => RethLog + t.ToJsonString(new() { WriteIndented = true }) + "\n"),
            ];
        }
    }

    private static IEnumerable<(Hash32 Key, UInt256 Value)> Slots(JsonObject account) =>
        (account["storage"]?.AsObject() ?? []).Select(static s =>
            (Keccak256.Hash(Convert.FromHexString(s.Key.Replace("0x", "", StringComparison.Ordinal))), Read((string)s.Value!)))
        .OrderBy(static s => s.Item1);

    private static UInt256 Read(string hex) => UInt256.ReadBigEndian(Convert.FromHexString(hex.PadLeft(64, '0')));

    private static string Hex(UInt256 value)
    {
        byte[] bytes = new byte[UInt256.Size];
        value.WriteBigEndian(bytes);
        return "0x" + Convert.ToHexStringLower(bytes).TrimStart('0').PadLeft(1, '0');
    }
}
