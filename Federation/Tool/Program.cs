// `fed` as a .NET tool, in one process: servers, load tests and the command line are three programs.
var program = args switch
{
    ["up" or "run" or "control", ..] => "Federation.Standalone",
    ["load", ..] => "Loadtests",
    _ => "Federation.Cli",
};
return AppDomain.CurrentDomain.ExecuteAssemblyByName(program, args);
