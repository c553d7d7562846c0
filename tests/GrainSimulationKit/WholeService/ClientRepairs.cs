using System.Globalization;
using System.Text.RegularExpressions;
using OpSync.SimulationKit.Fleet;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>Follows the advice in the status of a client that cannot recover through the Engine API.</summary>
internal static partial class ClientRepairs
{
    private const string Snapshot = "from a snapshot", Restart = "restart it";

    public static bool HasAdvice(string status) => GethRewind().IsMatch(status) || OtherRewind().IsMatch(status)
        || status.Contains(Snapshot, StringComparison.Ordinal) || status.Contains(Restart, StringComparison.Ordinal);

    /// <returns>True if the status had advice.</returns>
    public static bool TryFollow(string status, Replica replica)
    {
        ClientModel model = replica.Model;
        if (GethRewind().Match(status) is { Success: true } hex)
            model.SetHead(ulong.Parse(hex.Groups[1].ValueSpan, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture));
        else if (OtherRewind().Match(status) is { Success: true } height)
            model.SetHead(ulong.Parse(height.Groups[1].ValueSpan, CultureInfo.InvariantCulture));
        else if (status.Contains(Snapshot, StringComparison.Ordinal))
            model.Restart(lost: (int)(model.Head.Number - replica.FindCanonicalHeight()));
        else if (status.Contains(Restart, StringComparison.Ordinal))
            model.Restart(lost: 0);
        else
            return false;

        return true;
    }

    [GeneratedRegex("debug.setHead\\(\"0x([0-9a-f]+)")]
    private static partial Regex GethRewind();

    [GeneratedRegex("(?:to-block|the hash of block) ([0-9]+)")]
    private static partial Regex OtherRewind();
}
