@echo off
rem The front door: "fed up" runs regions in one process, everything else is the command line.
setlocal
set "here=%~dp0"
set "name=Federation.Cli"
if "%~1"=="up" set "name=Federation.Standalone"
if "%~1"=="run" set "name=Federation.Standalone"
if "%~1"=="control" set "name=Federation.Standalone"
if "%~1"=="load" set "name=Loadtests"
set DOTNET_NOLOGO=1
dotnet build "%here%Federation\Tool" -c Release -v q -p:RunAnalyzers=false 1>&2
if errorlevel 1 exit /b 1
dotnet "%here%artifacts\bin\%name%\release\%name%.dll" %*
exit /b %errorlevel%
