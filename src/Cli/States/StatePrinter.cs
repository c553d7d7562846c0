using System.Globalization;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Cli.Sync;
using OpSync.Contracts;
using OpSync.Contracts.StateSync;

namespace OpSync.Cli.States;

internal static class StatePrinter
{
    /// <summary>Prints the result and returns the corresponding exit code.</summary>
    public static int Print(StateReport state, bool json)
    {
        Console.Out.WriteLine(
            json ? GatewayClient.ToJson(state) : Terminal.Clean(Describe(state)));
        return state.State == StateSyncState.Complete ? ExitCode.Done : ExitCode.Incomplete;
    }

    public static string Describe(StateReport state)
    {
        string block = string.Create(CultureInfo.InvariantCulture, $"the state of block {state.Number}:{state.Hash}");
        switch (state.State)
        {
            case StateSyncState.Complete:
                string fetched = state.Stored > 0
                    ? string.Create(CultureInfo.InvariantCulture, $"; {state.Stored} nodes and codes were fetched") : "";
                return $"{block} is stored{fetched}";
            case StateSyncState.Running:
                // A note that explains the lack of progress makes the other reason redundant.
                string? unknown = state.Note is null || state.Converges == false ? state.TimeLeft.Unknown : null;
                string left = RemoteSync.TimeLeft(state.TimeLeft) is { } time ? $", {time} left" : "";
                string reason = string.Join(' ', new[] { unknown, state.Note }.OfType<string>());
                return string.Create(   // short enough for a live line
                    CultureInfo.InvariantCulture,
                    $"{state.ShareDone:P1} of the state of block {state.Number}, {state.ItemsPerSecond:F0} nodes/s{left}")
                    + (reason.Length > 0 ? $": {reason}" : "");
            default:
                string note = state.Note is { } text ? $": {text}" : "";
                return $"{block} is not stored, {EnumText<StateSyncState>.Of(state.State)}{note}";
        }
    }
}
